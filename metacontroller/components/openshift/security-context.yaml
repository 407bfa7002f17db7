apiVersion: apps/v1
kind: Deployment
metadata:
  name: database-hooks
  namespace: database-hooks
spec:
  template:
    spec:
      securityContext:
        runAsUser: null
        runAsGroup: null
        fsGroup: null
