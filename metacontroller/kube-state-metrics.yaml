# Exports one series per object, labelled with its Ready condition:
# hooks_object_info{resource="tenant", namespace="team-a", name="orders", ready="False", reason="Conflict"} 1
#
# Values for the kube-prometheus-stack chart. Helm replaces lists, so if your values already set
# customResourceState or extraRules, merge these entries into them.
kube-state-metrics:
  rbac:
    extraRules:
      - apiGroups: [database.ddupan.top]
        resources: [postgresqlinstances, postgresqltenants, postgresqllogins]
        verbs: [list, watch]
      - apiGroups: [druid.apache.org]
        resources: [druidingestions]
        verbs: [list, watch]
  customResourceState:
    enabled: true
    config:
      kind: CustomResourceStateMetrics
      spec:
        resources:
          - groupVersionKind:
              group: database.ddupan.top
              version: v1alpha1
              kind: PostgreSQLInstance
            commonLabels:
              resource: instance
            metricNamePrefix: hooks
            metrics: &metrics
              - name: object_info
                help: An object and its condition Ready; always 1
                each:
                  type: Info
                  info:
                    labelsFromPath:
                      namespace: [metadata, namespace]
                      name: [metadata, name]
                      ready: [status, conditions, "[type=Ready]", status]
                      reason: [status, conditions, "[type=Ready]", reason]
                      warning: [status, conditions, "[type=Warning]", status]
          - groupVersionKind:
              group: database.ddupan.top
              version: v1alpha1
              kind: PostgreSQLTenant
            commonLabels:
              resource: tenant
            metricNamePrefix: hooks
            metrics: *metrics
          - groupVersionKind:
              group: database.ddupan.top
              version: v1alpha1
              kind: PostgreSQLLogin
            commonLabels:
              resource: login
            metricNamePrefix: hooks
            metrics: *metrics
          - groupVersionKind:
              group: druid.apache.org
              version: v1alpha1
              kind: DruidIngestion
            commonLabels:
              resource: ingestion
            metricNamePrefix: hooks
            metrics: *metrics
