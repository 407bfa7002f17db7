apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../database-hooks/metacontroller/base
components:
  - ../database-hooks/metacontroller/components/druid
  - ../database-hooks/metacontroller/components/init-sql
images:
  - name: database-hooks
    newName: registry.example.internal/database-hooks
    newTag: "0.1.0"
replacements:
  - source:
      kind: Deployment
      name: database-hooks
      fieldPath: spec.template.spec.containers.[name=hooks].image
    targets:
      - select:
          kind: Deployment
          name: database-hooks
        fieldPaths:
          - spec.template.spec.containers.[name=hooks].env.[name=INIT_SQL_IMAGE].value
configMapGenerator:
  - name: database-hooks-ca
    namespace: database-hooks
    files: [postgresql.crt, openbao.crt]
patches:
  - path: settings.yaml
