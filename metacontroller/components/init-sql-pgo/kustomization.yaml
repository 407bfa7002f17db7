# Deprecated alias of the init-sql component. Do not list both.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
components:
  - ../init-sql
