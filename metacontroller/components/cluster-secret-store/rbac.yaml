# For hooks why, which reports a missing store.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: database-hooks-cluster-secret-store
  labels:
    app.kubernetes.io/name: database-hooks
rules:
  - apiGroups: [external-secrets.io]
    resources: [clustersecretstores]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: database-hooks-cluster-secret-store
  labels:
    app.kubernetes.io/name: database-hooks
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: database-hooks-cluster-secret-store
subjects:
  - kind: ServiceAccount
    name: database-hooks
    namespace: database-hooks
