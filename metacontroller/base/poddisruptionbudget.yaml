apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: database-hooks
  namespace: database-hooks
  labels:
    app.kubernetes.io/name: database-hooks
spec:
  # Allows draining a node even with a single replica or with unhealthy Pods.
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: database-hooks
