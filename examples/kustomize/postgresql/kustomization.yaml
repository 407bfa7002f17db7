# Installs the PostgreSQL kinds. See docs/operate/kustomize.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../../metacontroller/base
components:
  - ../../../metacontroller/components/cluster-secret-store
images:
  - newName: registry.example.internal/database-hooks  # your image
    name: database-hooks
    newTag: "0.13.0"
configMapGenerator:
  - name: database-hooks-ca
    namespace: database-hooks
    files: [postgresql.crt, openbao.crt]  # add these two files to this directory
secretGenerator:
  - name: database-hooks-store-ca
    namespace: database-hooks
    files: [openbao.crt]
    options:
      disableNameSuffixHash: true  # Kustomize would not update the name in store.yaml
patches:
  - path: settings.yaml
  - path: store.yaml
replacements:
  # The store connects to the same address as the controller.
  - source:
      kind: Deployment
      name: database-hooks
      fieldPath: spec.template.spec.containers.[name=hooks].env.[name=OPENBAO_ADDRESS].value
    targets:
      - select:
          kind: ClusterSecretStore
          name: database-hooks
        fieldPaths:
          - spec.provider.vault.server
