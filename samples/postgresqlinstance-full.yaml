# A PostgreSQLInstance with every field set.
apiVersion: database.ddupan.top/v1alpha1
kind: PostgreSQLInstance
metadata:
  name: reporting
spec:
  endpoint:
    host: reporting.example.internal  # DNS name, not an IP address
    hostaddr: 192.0.2.20              # IPv4 or IPv6 address; 0.0.0.0 resolves host instead
    port: 5432                        # default
    database: postgres                # default; the administrative database, holds the registry
    sslMode: verify-full              # default; weaker modes: verify-ca, require, disable
  adminCredentialRef:
    name: reporting-postgresql-admin  # Secret in the controller's namespace
    usernameKey: login                # default: username
    passwordKey: secret               # default: password
