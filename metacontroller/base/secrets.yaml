# Deliberately empty, so that rendering is deterministic. The first Pod populates both Secrets
# (python -m hooks make-secrets), and reapplying this file preserves their data.
apiVersion: v1
kind: Secret
metadata:
  name: database-hooks-token  # token, previous: the bearer token that Metacontroller sends
  namespace: database-hooks
  labels:
    app.kubernetes.io/name: database-hooks
  annotations:
    kustomize.toolkit.fluxcd.io/ssa: merge  # Flux otherwise removes keys written with kubectl
---
apiVersion: v1
kind: Secret
metadata:
  name: database-hooks-tls  # tls.crt, tls.key, ca.crt: the serving certificate
  namespace: database-hooks
  labels:
    app.kubernetes.io/name: database-hooks
  annotations:
    kustomize.toolkit.fluxcd.io/ssa: merge  # Flux otherwise removes keys written with kubectl
