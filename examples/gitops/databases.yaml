# databases.yaml
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: databases
  namespace: argocd
spec:
  project: default
  destination: {server: https://kubernetes.default.svc, namespace: argocd}
  source: {repoURL: https://git.example.internal/fleet, path: argocd}
  syncPolicy:
    automated: {selfHeal: true}
    retry: {limit: 10}  # new CRDs can show as Degraded for a few minutes
