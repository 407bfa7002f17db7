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
            - name: SECRET_STORE_KIND
              value: ClusterSecretStore
            - name: SECRET_STORE_NAME
              value: database-hooks
