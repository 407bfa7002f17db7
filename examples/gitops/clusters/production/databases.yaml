# clusters/production/databases.yaml
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: prerequisites, namespace: flux-system}
spec:
  sourceRef: {kind: GitRepository, name: flux-system}
  path: prerequisites
  interval: 10m
  prune: false
  wait: true
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: database-hooks, namespace: flux-system}
spec:
  dependsOn: [{name: prerequisites}]
  sourceRef: {kind: GitRepository, name: flux-system}
  path: database-hooks
  interval: 10m
  prune: false
  wait: true
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: instances, namespace: flux-system}
spec:
  dependsOn: [{name: database-hooks}]
  sourceRef: {kind: GitRepository, name: flux-system}
  path: instances
  interval: 10m
  retryInterval: 1m
  timeout: 2m
  prune: false
  wait: true
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: apps, namespace: flux-system}
spec:
  dependsOn: [{name: database-hooks}]
  sourceRef: {kind: GitRepository, name: flux-system}
  path: apps
  interval: 10m
  retryInterval: 1m
  timeout: 2m
  prune: true
  wait: true
