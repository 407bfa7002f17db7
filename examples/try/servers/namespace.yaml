apiVersion: v1
kind: Namespace
metadata:
  name: database-hooks-trial
  labels:
    pod-security.kubernetes.io/enforce: restricted
