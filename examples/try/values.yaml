# The chart's values for docs/start/try.md. NOT FOR PRODUCTION: OpenBao is reached without TLS.
postgresql:
  settings:
    OPENBAO_ADDRESS: http://openbao.database-hooks-trial.svc:8200
clusterSecretStore:
  enabled: true
