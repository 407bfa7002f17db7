# The controller writes only Events and its own two Secrets; Metacontroller performs all other
# writes. It gets Secrets by name and never lists or watches them.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: database-hooks
  labels:
    app.kubernetes.io/name: database-hooks
rules:
  - apiGroups: [database.ddupan.top]
    resources: [postgresqltenants]
    verbs: [get, list]  # list: for Instance finalization and the sweep for deleted Tenants
  - apiGroups: [database.ddupan.top]
    resources: [postgresqlinstances]
    verbs: [get, list]  # list: hooks adopt checks whether the recorded Instance exists
  - apiGroups: [database.ddupan.top]
    resources: [postgresqllogins]
    verbs: [get, list]  # list: for Instance finalization
  - apiGroups: [external-secrets.io]
    resources: [externalsecrets]
    verbs: [get]
  - apiGroups: [external-secrets.io]
    resources: [secretstores]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: database-hooks
  labels:
    app.kubernetes.io/name: database-hooks
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: database-hooks
subjects:
  - kind: ServiceAccount
    name: database-hooks
    namespace: database-hooks
---
# Access to the credential Secrets of Tenants. To restrict it, replace the ClusterRoleBinding with a
# RoleBinding to the same ClusterRole in each allowed namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: database-hooks-target-secrets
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
  name: database-hooks-target-secrets
  labels:
    app.kubernetes.io/name: database-hooks
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: database-hooks-target-secrets
subjects:
  - kind: ServiceAccount
    name: database-hooks
    namespace: database-hooks
---
# Without this permission, the controller works and logs each Event that it could not record.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: database-hooks-events
  labels:
    app.kubernetes.io/name: database-hooks
rules:
  - apiGroups: [""]
    resources: [events]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: database-hooks-events
  labels:
    app.kubernetes.io/name: database-hooks
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: database-hooks-events
subjects:
  - kind: ServiceAccount
    name: database-hooks
    namespace: database-hooks
---
# Access to the admin Secrets that Instances reference, in the controller's namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: database-hooks-admin-secrets
  namespace: database-hooks
  labels:
    app.kubernetes.io/name: database-hooks
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: database-hooks-admin-secrets
  namespace: database-hooks
  labels:
    app.kubernetes.io/name: database-hooks
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: database-hooks-admin-secrets
subjects:
  - kind: ServiceAccount
    name: database-hooks
    namespace: database-hooks
---
# The hook token and the certificate: see secrets.yaml.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: database-hooks-own-secrets
  namespace: database-hooks
  labels:
    app.kubernetes.io/name: database-hooks
rules:
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [database-hooks-token, database-hooks-tls]
    verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: database-hooks-own-secrets
  namespace: database-hooks
  labels:
    app.kubernetes.io/name: database-hooks
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: database-hooks-own-secrets
subjects:
  - kind: ServiceAccount
    name: database-hooks
    namespace: database-hooks
