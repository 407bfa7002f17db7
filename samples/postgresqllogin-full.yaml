# A PostgreSQLLogin with every field but grants, which samples/postgresqllogin-custom.yaml shows.
# It must be in the same namespace as its Tenant.
apiVersion: database.ddupan.top/v1alpha1
kind: PostgreSQLLogin
metadata:
  name: worker
  namespace: team-b
spec:
  tenantRef: monthly-reports          # samples/postgresqltenant-full.yaml; immutable
  access: ReadWrite                   # default: ReadOnly; can be changed at any time
  loginRole: monthly_reports_worker   # default: <Tenant's role>_<name>; immutable once in use
  credential:
    secretName: monthly-reports-worker  # default: <name>-login; immutable once in use
