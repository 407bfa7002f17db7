# apps/pr-1.yaml
apiVersion: v1
kind: Namespace
metadata:
  name: pr-1
---
apiVersion: database.ddupan.top/v1alpha1
kind: PostgreSQLTenant
metadata:
  name: orders
  namespace: pr-1
spec:
  instanceRef: shared
  database: orders_pr_1
  loginRole: orders_pr_1
  deletionPolicy: Delete
---
apiVersion: database.ddupan.top/v1alpha1
kind: PostgreSQLLogin
metadata:
  name: reader
  namespace: pr-1
spec:
  tenantRef: orders
