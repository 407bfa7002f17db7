# Requires the Prometheus operator, and a Grafana that loads ConfigMaps labelled grafana_dashboard.
# If Prometheus does not run in the namespace `monitoring`, change networkpolicy.yaml.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - servicemonitor.yaml
  - prometheusrule.yaml
configMapGenerator:
  - name: database-hooks-dashboard
    namespace: database-hooks
    files: [database-hooks.json]
    options:
      disableNameSuffixHash: true
      labels:
        app.kubernetes.io/name: database-hooks
        grafana_dashboard: "1"
      annotations:
        # Flux's postBuild would empty Grafana's variables.
        kustomize.toolkit.fluxcd.io/substitute: disabled
patches:
  - path: networkpolicy.yaml
    target:
      kind: NetworkPolicy
      name: database-hooks
