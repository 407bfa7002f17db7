# A merge patch that adds PgBouncer to the PostgresCluster of docs/guides/crunchy-pgo.md.
spec:
  proxy:
    pgBouncer:
      config:
        global:
          auth_dbname: postgres
          pool_mode: session  # transaction only with PgBouncer 1.26.2 or later
          default_pool_size: "10"  # below the Instance's connection-limit
          server_idle_timeout: "30"  # an idle session delays a rotation
