# Removes the fixed user and group IDs, so that OpenShift can assign them from the namespace's range.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: security-context.yaml
    target:
      kind: Deployment
      name: database-hooks
