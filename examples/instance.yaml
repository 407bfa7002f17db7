# The Instance of docs/start/install.md. Replace the endpoint with that of your server.
apiVersion: database.ddupan.top/v1alpha1
kind: PostgreSQLInstance
metadata:
  name: shared
  annotations:
    database.ddupan.top/connection-limit: "20"  # per role
    database.ddupan.top/max-logins: "2"  # per Tenant
spec:
  endpoint:
    host: postgresql.example.internal
    hostaddr: 192.0.2.10
    port: 5432
  adminCredentialRef:
    name: shared-postgresql-admin
