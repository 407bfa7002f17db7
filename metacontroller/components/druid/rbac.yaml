# What the hooks read directly for ingestions. A request says which; what they act on is read here.
# No Secret is ever listed or watched; get is by name.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: database-hooks-druid
  labels:
    app.kubernetes.io/name: database-hooks
rules:
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get]  # a deletion does not wait for Druid in a namespace that is being deleted
  - apiGroups: [druid.apache.org]
    resources: [druidingestions]
    verbs: [get, list]  # list: objects that share a datasource
  - apiGroups: [""]
    resources: [services]
    verbs: [get, list]  # the Routers; list: hooks why looks for them by label
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get]  # specifications, by spec.ingestion.specFrom
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: database-hooks-druid
  labels:
    app.kubernetes.io/name: database-hooks
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: database-hooks-druid
subjects:
  - kind: ServiceAccount
    name: database-hooks
    namespace: database-hooks
---
# Passwords and certificates that ingestions name. To limit this to some namespaces, replace the
# ClusterRoleBinding below by a RoleBinding to the same ClusterRole in each of them.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: database-hooks-druid-secrets
  labels:
    app.kubernetes.io/name: database-hooks
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: database-hooks-druid-secrets
  labels:
    app.kubernetes.io/name: database-hooks
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: database-hooks-druid-secrets
subjects:
  - kind: ServiceAccount
    name: database-hooks
    namespace: database-hooks
