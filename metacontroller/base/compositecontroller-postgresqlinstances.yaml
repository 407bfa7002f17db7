# Metacontroller reads the token and CA once, when it starts this controller, and retries until the
# Secrets are populated. After changing either Secret, restart Metacontroller or change this spec.
# The hooks accept both tokens during a rotation. Metacontroller addresses the Service without .svc,
# as database-hooks.database-hooks.
apiVersion: metacontroller.k8s.io/v1alpha1
kind: CompositeController
metadata:
  name: postgresqlinstances.database.ddupan.top
  labels:
    app.kubernetes.io/name: database-hooks
spec:
  parentResource:
    apiVersion: database.ddupan.top/v1alpha1
    resource: postgresqlinstances
    ignoreStatusChanges: true  # status updates do not trigger a sync
  # An Instance has no children and no related objects, so it needs no customize hook.
  childResources: []
  generateSelector: true
  # Detects drift in the server's privileges, registry and certificate.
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
        path: /instance/sync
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
        path: /instance/finalize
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
