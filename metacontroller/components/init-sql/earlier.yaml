# Disables two legacy controllers that kubectl apply does not prune. The first would otherwise
# remove the owner references of current Jobs. Their selectors are contradictory and match nothing.
# Both can be deleted after this file has been applied.
apiVersion: metacontroller.k8s.io/v1alpha1
kind: CompositeController
metadata:
  name: init-sql.database.ddupan.top
  labels:
    app.kubernetes.io/name: database-hooks
spec:
  parentResource:
    apiVersion: postgres-operator.crunchydata.com/v1beta1
    resource: postgresclusters
    labelSelector:
      matchExpressions:
        - key: database.ddupan.top/init-sql
          operator: Exists
        - key: database.ddupan.top/init-sql
          operator: DoesNotExist
  generateSelector: true
  hooks:
    sync:
      version: v2
      webhook:
        service:
          name: database-hooks
          namespace: database-hooks
          port: 8080
          protocol: https
        path: /initsql/sync
---
apiVersion: metacontroller.k8s.io/v1alpha1
kind: DecoratorController
metadata:
  name: init-sql-pgo.database.ddupan.top
  labels:
    app.kubernetes.io/name: database-hooks
spec:
  resources:
    - apiVersion: postgres-operator.crunchydata.com/v1beta1
      resource: postgresclusters
      labelSelector:
        matchExpressions:
          - key: database.ddupan.top/init-sql
            operator: Exists
          - key: database.ddupan.top/init-sql
            operator: DoesNotExist
  hooks:
    sync:
      version: v2
      webhook:
        service:
          name: database-hooks
          namespace: database-hooks
          port: 8080
          protocol: https
        path: /initsql-pgo/sync
