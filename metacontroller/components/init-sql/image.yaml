# Image of the init SQL Jobs. The kustomization copies it from the controller's container. An
# overlay that changes the image must repeat those `replacements`.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: database-hooks
  namespace: database-hooks
spec:
  template:
    spec:
      containers:
        - name: hooks
          env:
            - name: SERVE_INIT_SQL
              value: "true"
            - name: INIT_SQL_IMAGE
              value: database-hooks
