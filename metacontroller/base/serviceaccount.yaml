# Authenticates the controller to the Kubernetes API and, with Kubernetes auth, to OpenBao.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: database-hooks
  namespace: database-hooks
  labels:
    app.kubernetes.io/name: database-hooks
