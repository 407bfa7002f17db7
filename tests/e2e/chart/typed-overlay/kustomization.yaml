apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../database-hooks/metacontroller/base
components:
  - ../database-hooks/metacontroller/components/cluster-secret-store
images:
  - name: database-hooks
    newName: registry.example.internal/database-hooks
    newTag: "0.7.0"
configMapGenerator:
  - name: database-hooks-ca
    namespace: database-hooks
    files: [postgresql.crt, openbao.crt]
patches:
  - path: settings.yaml
  - path: store.yaml
