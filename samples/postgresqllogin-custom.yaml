# A login for one schema and one table of the Tenant orders. Each sync revokes its other privileges.
# It is Ready before migrations have created them, and names what is absent in its status.
apiVersion: database.ddupan.top/v1alpha1
kind: PostgreSQLLogin
metadata:
  name: relay
  namespace: team-a
spec:
  tenantRef: orders
  access: Custom
  grants:
    - schema: reporting
      allTables: true    # all current and future tables, views and sequences
      access: ReadOnly   # the default
    - schema: public
      tables: [outbox]   # only these, with their sequences; [] is none
      access: ReadWrite
