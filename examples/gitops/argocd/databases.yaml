# argocd/databases.yaml
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: metacontroller
  namespace: argocd
  annotations: {argocd.argoproj.io/sync-wave: "1"}
spec:
  project: default
  destination: {server: https://kubernetes.default.svc, namespace: metacontroller}
  source:
    repoURL: https://github.com/metacontroller/metacontroller
    targetRevision: v4.22.8
    path: deploy/helm/metacontroller
    helm:
      valuesObject:
        commandArgs: [--client-go-qps=100, --client-go-burst=200, --cache-flush-interval=10h, --zap-log-level=4]
  syncPolicy:
    automated: {selfHeal: true}
    syncOptions: [CreateNamespace=true, ServerSideApply=true]
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: external-secrets
  namespace: argocd
  annotations: {argocd.argoproj.io/sync-wave: "1"}
spec:
  project: default
  destination: {server: https://kubernetes.default.svc, namespace: external-secrets}
  source:
    repoURL: https://charts.external-secrets.io
    chart: external-secrets
    targetRevision: 3.0.0
    helm:
      valuesObject:
        vault: {enableTokenCache: true}
        # Deleting its CRDs would delete every application's Secret.
        crds: {annotations: {argocd.argoproj.io/sync-options: "Prune=false,Delete=false"}}
  syncPolicy:
    automated: {selfHeal: true}
    syncOptions: [CreateNamespace=true, ServerSideApply=true]
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: database-hooks-crds
  namespace: argocd
  annotations: {argocd.argoproj.io/sync-wave: "2"}
spec:
  project: default
  destination: {server: https://kubernetes.default.svc}
  source:
    repoURL: https://git.example.internal/database-hooks
    targetRevision: v0.13.0  # the release of database-hooks
    path: charts/database-hooks-crds
  syncPolicy:
    automated: {selfHeal: true}
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: database-hooks
  namespace: argocd
  annotations: {argocd.argoproj.io/sync-wave: "3"}
spec:
  project: default
  destination: {server: https://kubernetes.default.svc, namespace: database-hooks}
  source:
    repoURL: https://git.example.internal/database-hooks
    targetRevision: v0.13.0  # the release of database-hooks
    path: charts/database-hooks
    helm:
      valuesObject:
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
  syncPolicy:
    automated: {selfHeal: true}
    syncOptions: [CreateNamespace=true]
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: instances
  namespace: argocd
  annotations: {argocd.argoproj.io/sync-wave: "4"}
spec:
  project: default
  destination: {server: https://kubernetes.default.svc}
  source: {repoURL: https://git.example.internal/fleet, path: instances}
  syncPolicy:
    automated: {selfHeal: true}
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: apps
  namespace: argocd
  annotations: {argocd.argoproj.io/sync-wave: "4"}
spec:
  project: default
  destination: {server: https://kubernetes.default.svc}
  source: {repoURL: https://git.example.internal/fleet, path: apps}
  syncPolicy:
    automated: {selfHeal: true, prune: true}
    syncOptions: [ServerSideApply=true]
