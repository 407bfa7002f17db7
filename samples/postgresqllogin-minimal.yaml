# Read-only access to the database of the Tenant orders, for a dashboard, an analyst or a backup job.
# Creates the role orders_reader and stores its credentials in the Secret reader-login.
apiVersion: database.ddupan.top/v1alpha1
kind: PostgreSQLLogin
metadata:
  name: reader
  namespace: team-a
spec:
  tenantRef: orders  # samples/postgresqltenant-minimal.yaml
