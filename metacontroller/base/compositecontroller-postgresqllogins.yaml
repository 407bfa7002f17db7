# Token and TLS: see compositecontroller-postgresqlinstances.yaml.
apiVersion: metacontroller.k8s.io/v1alpha1
kind: CompositeController
metadata:
  name: postgresqllogins.database.ddupan.top
  labels:
    app.kubernetes.io/name: database-hooks
spec:
  parentResource:
    apiVersion: database.ddupan.top/v1alpha1
    resource: postgresqllogins
    ignoreStatusChanges: true  # status updates do not trigger a sync
  childResources:
    - apiVersion: external-secrets.io/v1
      resource: externalsecrets
      updateStrategy:
        method: InPlace
  generateSelector: true
  # A fallback: every object requests its own resync, a Ready one about every ten minutes. This
  # timer queues all objects at once, so it matches the recommended --cache-flush-interval=10h.
  resyncPeriodSeconds: 36000
  hooks:
    sync:
      version: v2
      webhook:
        service:
          name: database-hooks
          namespace: database-hooks
          port: 8080
          protocol: https
        path: /login/sync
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
        path: /login/finalize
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
    # Triggers a sync when the referenced Tenant changes.
    customize:
      version: v2
      webhook:
        service:
          name: database-hooks
          namespace: database-hooks
          port: 8080
          protocol: https
        path: /login/customize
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
