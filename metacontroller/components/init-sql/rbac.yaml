# Read permissions for databaseInitSQL. Metacontroller supplies the Pods, and each Job has its own
# ServiceAccount. To restrict access, replace the ClusterRoleBinding with a RoleBinding to the same
# ClusterRole in each allowed namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: database-hooks-init-sql
  labels:
    app.kubernetes.io/name: database-hooks
rules:
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get]  # a ConfigMap referenced by annotation may not be in the hook request yet
  - apiGroups: [postgres-operator.crunchydata.com]
    resources: [postgresclusters]
    verbs: [get]  # verifies that the cluster references that ConfigMap, and for its Event
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: database-hooks-init-sql
  labels:
    app.kubernetes.io/name: database-hooks
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: database-hooks-init-sql
subjects:
  - kind: ServiceAccount
    name: database-hooks
    namespace: database-hooks
