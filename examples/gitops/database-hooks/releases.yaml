# database-hooks/releases.yaml
apiVersion: v1
kind: Namespace
metadata:
  name: database-hooks
---
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: database-hooks-crds, namespace: database-hooks}
spec:
  url: https://git.example.internal/database-hooks
  ref:
    tag: v0.13.0  # the release of database-hooks
  interval: 1h
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: database-hooks-crds, namespace: database-hooks}
spec:
  chart:
    spec:
      chart: charts/database-hooks-crds
      sourceRef: {kind: GitRepository, name: database-hooks-crds}
  interval: 1h
---
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: database-hooks, namespace: database-hooks}
spec:
  url: https://git.example.internal/database-hooks
  ref:
    tag: v0.13.0  # the release of database-hooks
  interval: 1h
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: database-hooks, namespace: database-hooks}
spec:
  dependsOn: [{name: database-hooks-crds}]
  chart:
    spec:
      chart: charts/database-hooks
      sourceRef: {kind: GitRepository, name: database-hooks}
  interval: 1h
  values:
    image: {repository: registry.example.internal/database-hooks}
    clusterSecretStore: {enabled: true}
    postgresql:
      settings:
        OPENBAO_ADDRESS: https://openbao.openbao:8200  # in HA, the Service openbao-active
    ca:
      postgresql: |  # not needed if every Instance has ca-from
        (the content of postgresql.crt)
      openbao: |
        (the content of openbao.crt)
