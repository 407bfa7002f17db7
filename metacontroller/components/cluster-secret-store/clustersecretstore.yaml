# In your overlay, add the CA and patch each field whose setting you have changed.
apiVersion: external-secrets.io/v1
kind: ClusterSecretStore
metadata:
  name: database-hooks
  labels:
    app.kubernetes.io/name: database-hooks
spec:
  provider:
    vault:
      server: https://openbao.openbao:8200  # OPENBAO_CONSUMER_ADDRESS, or OPENBAO_ADDRESS
      path: secret  # OPENBAO_MOUNT; for OPENBAO_NAMESPACE, add the field namespace
      version: v2
      auth:
        kubernetes:
          mountPath: kubernetes  # OPENBAO_AUTH_MOUNT
          role: database-hooks_all-namespaces  # starts with OPENBAO_ROLE
          serviceAccountRef:  # without a namespace, so that of each ExternalSecret applies
            name: default
            audiences: [database-hooks]
