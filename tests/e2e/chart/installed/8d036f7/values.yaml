ca:
  postgresql: ""
  openbao: ""
image:
  repository: registry.example.internal/database-hooks
postgresql:
  settings:
    OPENBAO_ADDRESS: https://openbao.openbao:8200
clusterSecretStore:
  enabled: true
