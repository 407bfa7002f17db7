# A PostgreSQLTenant with only the required fields. Creates the database orders, the role orders and
# the Secret shared-orders-postgresql. Deleting the Tenant keeps the database.
# The namespace must exist and have a store: see docs/start/openbao.md#secret-stores.
apiVersion: database.ddupan.top/v1alpha1
kind: PostgreSQLTenant
metadata:
  name: orders
  namespace: team-a
spec:
  instanceRef: shared  # samples/postgresqlinstance-minimal.yaml
