# A throwaway PostgreSQL and OpenBao for docs/start/try.md.
# NOT FOR PRODUCTION: their passwords are public, and they do not use TLS.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: database-hooks-trial
resources:
  - namespace.yaml
  - postgresql.yaml
  - openbao.yaml
configMapGenerator:
  - name: postgresql
    files: [admin-role.sql]
  - name: openbao
    files: [openbao.hcl, prepare.sh, onboard.sh]
    options:
      annotations:
        # Flux's postBuild would empty the scripts' variables.
        kustomize.toolkit.fluxcd.io/substitute: disabled
generatorOptions:
  disableNameSuffixHash: true
