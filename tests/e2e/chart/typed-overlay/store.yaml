apiVersion: external-secrets.io/v1
kind: ClusterSecretStore
metadata:
  name: database-hooks
spec:
  provider:
    vault:
      server: https://openbao.openbao:8200
      caBundle: BASE64
