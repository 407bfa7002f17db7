image:
  repository: registry.example.internal/database-hooks
  pullPolicy: Always
imagePullSecrets:
  - name: registry
replicas: 1
resources:
  limits:
    memory: 256Mi
druid:
  enabled: true
initSql:
  enabled: true
settings:
  MAX_IN_FLIGHT: "20"
extraVolumes:
  - name: tmp-of-ours
    emptyDir: {}
extraVolumeMounts:
  - name: tmp-of-ours
    mountPath: /var/tmp
networkPolicy:
  metacontrollerNamespace: metacontroller
ca:
  postgresql: ""
  openbao: ""
clusterSecretStore:
  enabled: true
nodeSelector:
  kubernetes.io/os: linux
tolerations:
  - key: dedicated
    operator: Exists
podLabels:
  team: platform
podAnnotations:
  example.com/owner: platform
podSecurityContext:
  fsGroupChangePolicy: OnRootMismatch
serviceAccount:
  annotations:
    example.com/owner: platform
commonLabels:
  example.com/cost-center: platform
