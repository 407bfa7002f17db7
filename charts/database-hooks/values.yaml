# Install only one release per cluster: controllers and ClusterRoles have fixed names. Requires
# Metacontroller and the CRDs (charts/database-hooks-crds). See docs/start/install.md.

# Labels for every object and for the Pods. They change no selector, and no label that the chart sets.
commonLabels: {}

image:
  repository: database-hooks
  tag: ""  # default: the chart's appVersion
  digest: ""  # sha256:...; takes precedence over the tag
  pullPolicy: IfNotPresent
# Only for the controller's Pods. For init SQL Jobs, also set settings.INIT_SQL_PULL_SECRETS, and create that
# Secret in each namespace that has a PostgresCluster.
imagePullSecrets: []

replicas: 2
resources:
  requests:
    cpu: 100m
    memory: 128Mi
  limits:
    memory: 512Mi  # about 90Mi when idle; the rest is for in-flight requests
nodeSelector: {}
tolerations: []
affinity: {}
topologySpreadConstraints: []  # default: prefer different nodes
priorityClassName: ""
podLabels: {}
podAnnotations: {}

# Each field replaces the default of the same name. Defaults: runAsNonRoot, the RuntimeDefault
# seccompProfile, and 65532 as runAsUser, runAsGroup and fsGroup.
podSecurityContext: {}
# For both containers. Defaults: readOnlyRootFilesystem, no privilege escalation, no capabilities.
securityContext: {}

# Omits the default user and group IDs, so that OpenShift can assign them.
openshift:
  enabled: false

serviceAccount:
  annotations: {}

# PEM CA bundles for your servers, for example --set-file ca.postgresql=postgresql.crt
ca:
  postgresql: ""  # required unless every Instance has ca-from, or sslMode disable or require
  openbao: ""  # default: the system trust store of the image

# PostgreSQLInstance, PostgreSQLTenant and PostgreSQLLogin, and the settings specific to them.
postgresql:
  enabled: true
  settings:
    OPENBAO_ADDRESS: https://openbao.openbao:8200
    OPENBAO_AUTH: kubernetes
    OPENBAO_ROLE: database-hooks

# One store through which every namespace reads its own passwords, instead of a SecretStore for each.
# Requires External Secrets 0.17.0 or later: earlier versions share a token between namespaces.
# Authorize it once with kubectl hooks onboard --all-namespaces. See docs/start/openbao.md#secret-stores.
clusterSecretStore:
  enabled: false

# DruidIngestion.
druid:
  enabled: false

# databaseInitSQL of PostgresCluster.
initSql:
  enabled: false

# Environment variables of the controller, listed in docs/reference/settings.md. They override those that the
# chart sets. Credentials are always read from files: mount them with the two values below.
settings: {}
extraVolumes: []
extraVolumeMounts: []

networkPolicy:
  # With false, every Pod can connect to the controller. Hooks still require the token.
  enabled: true
  metacontrollerNamespace: metacontroller

# ServiceMonitor, alerts and dashboard, for the Prometheus operator and Grafana.
monitoring:
  enabled: false
  namespace: monitoring  # where Prometheus runs, which the NetworkPolicy admits
  # Labels by which Prometheus selects the ServiceMonitor and the PrometheusRule.
  # kube-prometheus-stack requires the name of its release, such as {release: kube-prometheus-stack}.
  labels: {}
