# For installations that use only DruidIngestion or databaseInitSQL.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  # Removes the controllers of the three PostgreSQL kinds and the permissions that only they need.
  - path: delete.yaml
    target:
      name: postgresql.*|database-hooks-(admin-secrets|target-secrets|view|edit)
  - path: delete.yaml
    target:
      kind: ClusterRole(Binding)?
      name: database-hooks
  - path: settings.yaml
