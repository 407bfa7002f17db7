# Installs only init SQL. See docs/operate/kustomize.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../../metacontroller/base
components:
  - ../../../metacontroller/components/init-sql
  - ../../../metacontroller/components/without-postgresql
images:
  - newName: registry.example.internal/database-hooks  # your image
    name: database-hooks
    newTag: "0.13.0"
replacements:
  # The Jobs run the controller's image.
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
