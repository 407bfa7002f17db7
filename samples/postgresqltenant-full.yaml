# A PostgreSQLTenant with every field set.
# The namespace must exist and have a store: see docs/start/openbao.md#secret-stores.
apiVersion: database.ddupan.top/v1alpha1
kind: PostgreSQLTenant
metadata:
  name: monthly-reports  # contains a hyphen, so database and loginRole are required
  namespace: team-b
spec:
  instanceRef: reporting              # samples/postgresqlinstance-full.yaml; immutable once in use
  database: monthly_reports           # default: metadata.name; immutable once in use
  loginRole: monthly_reports_owner    # default: metadata.name; immutable once in use
  extensions: [pg_trgm, hstore]       # default: none; trusted extensions can be added later
  credential:
    secretName: monthly-reports-database  # default: <instanceRef>-<name>-postgresql; immutable
  deletionPolicy: Delete              # default: Retain; Delete destroys database, role and password
