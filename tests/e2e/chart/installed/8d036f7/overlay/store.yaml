apiVersion: external-secrets.io/v1
kind: ClusterSecretStore
metadata:
  name: database-hooks
spec:
  provider:
    vault:
      caProvider:
        type: Secret
        namespace: database-hooks
        name: database-hooks-store-ca
        key: openbao.crt
