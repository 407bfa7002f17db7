# Separate from metacontroller/base, because deleting a CRD deletes every object of its kind.
# To install only some kinds, use kubectl apply -f with their files. The DruidIngestion CRD replaces
# that of druid-operator, if present, and accepts all of its fields.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - postgresqlinstances.database.ddupan.top.yaml
  - postgresqllogins.database.ddupan.top.yaml
  - postgresqltenants.database.ddupan.top.yaml
  - druidingestions.druid.apache.org.yaml
  # To omit this: kubectl apply -k crds -l 'app.kubernetes.io/component!=option-warnings'
  - option-warnings
