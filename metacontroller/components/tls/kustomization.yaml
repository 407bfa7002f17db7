# Deprecated and empty, because the base always uses HTTPS. Kept for overlays that list it.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
metadata:
  name: tls
