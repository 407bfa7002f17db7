# Token and TLS: see base/compositecontroller-postgresqlinstances.yaml.
apiVersion: metacontroller.k8s.io/v1alpha1
kind: CompositeController
metadata:
  name: druidingestions.druid.apache.org
  labels:
    app.kubernetes.io/name: database-hooks
spec:
  parentResource:
    apiVersion: druid.apache.org/v1alpha1
    resource: druidingestions
  # Tasks and supervisors exist only in Druid, so an ingestion has no children.
  childResources: []
  generateSelector: true
  # Detects drift in Druid and changes to Secrets, neither of which triggers a sync. Ingestions in
  # progress request an earlier resync.
  resyncPeriodSeconds: 60
  hooks:
    sync:
      version: v2
      webhook:
        service:
          name: database-hooks
          namespace: database-hooks
          port: 8080
          protocol: https
        path: /ingestion/sync
        timeout: 30s
        authorization:
          type: Bearer
          secretRef:
            name: database-hooks-token
            namespace: database-hooks
            key: token
        caBundle:
          secretRef:
            name: database-hooks-tls
            namespace: database-hooks
            key: ca.crt
    finalize:
      version: v2
      webhook:
        service:
          name: database-hooks
          namespace: database-hooks
          port: 8080
          protocol: https
        path: /ingestion/finalize
        timeout: 30s
        authorization:
          type: Bearer
          secretRef:
            name: database-hooks-token
            namespace: database-hooks
            key: token
        caBundle:
          secretRef:
            name: database-hooks-tls
            namespace: database-hooks
            key: ca.crt
    # Watches the Druid Router Services in the namespace of the ingestion.
    customize:
      version: v2
      webhook:
        service:
          name: database-hooks
          namespace: database-hooks
          port: 8080
          protocol: https
        path: /ingestion/customize
        timeout: 30s
        authorization:
          type: Bearer
          secretRef:
            name: database-hooks-token
            namespace: database-hooks
            key: token
        caBundle:
          secretRef:
            name: database-hooks-tls
            namespace: database-hooks
            key: ca.crt
