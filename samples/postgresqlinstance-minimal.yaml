# A PostgreSQLInstance with only the required fields.
# Create the admin Secret in the controller's namespace first:
#   kubectl -n database-hooks create secret generic shared-postgresql-admin \
#     --from-file=username=username.txt --from-file=password=password.txt
# The files must not end with a newline.
apiVersion: database.ddupan.top/v1alpha1
kind: PostgreSQLInstance
metadata:
  name: shared  # cluster-scoped; Tenants reference this name in spec.instanceRef
spec:
  endpoint:
    host: postgresql.example.internal  # must be a DNS SAN in the server certificate
    hostaddr: 192.0.2.10               # must be an IP SAN in the server certificate
  adminCredentialRef:
    name: shared-postgresql-admin      # must have the keys username and password
