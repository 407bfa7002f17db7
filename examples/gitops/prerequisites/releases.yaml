# prerequisites/releases.yaml
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: metacontroller, namespace: flux-system}
spec:
  url: https://github.com/metacontroller/metacontroller
  ref: {tag: v4.22.8}
  interval: 24h
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: metacontroller, namespace: flux-system}
spec:
  releaseName: metacontroller
  targetNamespace: metacontroller
  chart:
    spec:
      chart: deploy/helm/metacontroller
      sourceRef: {kind: GitRepository, name: metacontroller}
  interval: 1h
  install: {createNamespace: true}
  upgrade: {crds: CreateReplace}
  values:
    commandArgs: [--client-go-qps=100, --client-go-burst=200, --cache-flush-interval=10h, --zap-log-level=4]
---
apiVersion: source.toolkit.fluxcd.io/v1
kind: HelmRepository
metadata: {name: external-secrets, namespace: flux-system}
spec:
  url: https://charts.external-secrets.io
  interval: 24h
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: external-secrets, namespace: flux-system}
spec:
  releaseName: external-secrets
  targetNamespace: external-secrets
  chart:
    spec:
      chart: external-secrets
      version: 3.0.0
      sourceRef: {kind: HelmRepository, name: external-secrets}
  interval: 1h
  install: {createNamespace: true}
  values:
    vault: {enableTokenCache: true}
    # Deleting its CRDs would delete every application's Secret.
    crds: {annotations: {helm.sh/resource-policy: keep}}
