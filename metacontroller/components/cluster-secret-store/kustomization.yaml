# One store through which every namespace reads its own passwords, instead of a SecretStore for each.
# Requires External Secrets 0.17.0 or later: earlier versions share a token between namespaces.
# Authorize it once with kubectl hooks onboard --all-namespaces. See docs/start/openbao.md#secret-stores.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - clustersecretstore.yaml
  - rbac.yaml
patches:
  - path: settings.yaml
