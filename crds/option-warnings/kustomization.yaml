# A ValidatingAdmissionPolicy that warns about mistyped annotations. Deleting it affects no object.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - policy.yaml
