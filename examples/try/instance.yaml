# The Instance for the throwaway PostgreSQL of docs/start/try.md. NOT FOR PRODUCTION.
apiVersion: v1
kind: Secret
metadata:
  name: shared-postgresql-admin
  namespace: database-hooks
stringData:
  username: hooks_admin
  password: not-for-production
---
apiVersion: database.ddupan.top/v1alpha1
kind: PostgreSQLInstance
metadata:
  name: shared
  annotations:
    database.ddupan.top/connection-limit: "10"  # per role
    database.ddupan.top/max-logins: "2"  # per Tenant
spec:
  endpoint:
    host: postgresql.database-hooks-trial.svc
    hostaddr: 0.0.0.0  # resolve the host
    sslMode: disable
  adminCredentialRef:
    name: shared-postgresql-admin
