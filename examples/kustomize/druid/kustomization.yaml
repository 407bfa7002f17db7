# Installs only DruidIngestion. See docs/operate/kustomize.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../../metacontroller/base
components:
  - ../../../metacontroller/components/druid
  - ../../../metacontroller/components/without-postgresql
images:
  - newName: registry.example.internal/database-hooks  # your image
    name: database-hooks
    newTag: "0.13.0"
