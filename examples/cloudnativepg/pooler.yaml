# The Pooler of docs/guides/cloudnativepg.md.
apiVersion: postgresql.cnpg.io/v1
kind: Pooler
metadata:
  name: pg-pooler
  namespace: databases
spec:
  cluster:
    name: pg
  instances: 1
  type: rw
  pgbouncer:
    image: ghcr.io/cloudnative-pg/pgbouncer:1.26.2  # earlier ones do not keep the teams apart
    poolMode: transaction
    parameters:
      default_pool_size: "10"  # below the Instance's connection-limit
      server_idle_timeout: "30"  # an idle session delays a rotation
