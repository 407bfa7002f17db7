# The Instance of docs/guides/cloudnativepg.md.
apiVersion: database.ddupan.top/v1alpha1
kind: PostgreSQLInstance
metadata:
  name: shared
  annotations:
    database.ddupan.top/ca-from: databases/postgresql-ca  # the Secret with the server's CA
    database.ddupan.top/connection-limit: "20"  # per role
    database.ddupan.top/max-logins: "2"  # per Tenant
spec:
  endpoint:
    host: pg-rw.databases.svc
    hostaddr: 0.0.0.0  # resolve the host
  adminCredentialRef:
    name: shared-postgresql-admin
