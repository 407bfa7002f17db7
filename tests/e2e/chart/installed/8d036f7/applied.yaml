apiVersion: v1
kind: Namespace
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/warn: restricted
  name: database-hooks
---
apiVersion: v1
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
  name: database-hooks
  namespace: database-hooks
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
  name: database-hooks-admin-secrets
  namespace: database-hooks
rules:
- apiGroups:
  - ""
  resources:
  - secrets
  verbs:
  - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
  name: database-hooks-own-secrets
  namespace: database-hooks
rules:
- apiGroups:
  - ""
  resourceNames:
  - database-hooks-token
  - database-hooks-tls
  resources:
  - secrets
  verbs:
  - get
  - update
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
  name: database-hooks
rules:
- apiGroups:
  - database.ddupan.top
  resources:
  - postgresqltenants
  verbs:
  - get
  - list
- apiGroups:
  - database.ddupan.top
  resources:
  - postgresqlinstances
  verbs:
  - get
  - list
- apiGroups:
  - database.ddupan.top
  resources:
  - postgresqllogins
  verbs:
  - get
  - list
- apiGroups:
  - external-secrets.io
  resources:
  - externalsecrets
  verbs:
  - get
- apiGroups:
  - external-secrets.io
  resources:
  - secretstores
  verbs:
  - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
  name: database-hooks-cluster-secret-store
rules:
- apiGroups:
  - external-secrets.io
  resources:
  - clustersecretstores
  verbs:
  - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
  name: database-hooks-druid
rules:
- apiGroups:
  - ""
  resources:
  - namespaces
  verbs:
  - get
- apiGroups:
  - druid.apache.org
  resources:
  - druidingestions
  verbs:
  - get
  - list
- apiGroups:
  - ""
  resources:
  - services
  verbs:
  - get
  - list
- apiGroups:
  - ""
  resources:
  - configmaps
  verbs:
  - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
  name: database-hooks-druid-edit
rules:
- apiGroups:
  - druid.apache.org
  resources:
  - druidingestions
  verbs:
  - create
  - delete
  - deletecollection
  - patch
  - update
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
  name: database-hooks-druid-secrets
rules:
- apiGroups:
  - ""
  resources:
  - secrets
  verbs:
  - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-view: "true"
  name: database-hooks-druid-view
rules:
- apiGroups:
  - druid.apache.org
  resources:
  - druidingestions
  verbs:
  - get
  - list
  - watch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
  name: database-hooks-edit
rules:
- apiGroups:
  - database.ddupan.top
  resources:
  - postgresqltenants
  - postgresqllogins
  verbs:
  - create
  - delete
  - deletecollection
  - patch
  - update
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
  name: database-hooks-events
rules:
- apiGroups:
  - ""
  resources:
  - events
  verbs:
  - create
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
  name: database-hooks-init-sql
rules:
- apiGroups:
  - ""
  resources:
  - configmaps
  verbs:
  - get
- apiGroups:
  - postgres-operator.crunchydata.com
  resources:
  - postgresclusters
  verbs:
  - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
  name: database-hooks-target-secrets
rules:
- apiGroups:
  - ""
  resources:
  - secrets
  verbs:
  - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-view: "true"
  name: database-hooks-view
rules:
- apiGroups:
  - database.ddupan.top
  resources:
  - postgresqltenants
  - postgresqllogins
  verbs:
  - get
  - list
  - watch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
  name: database-hooks-admin-secrets
  namespace: database-hooks
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: database-hooks-admin-secrets
subjects:
- kind: ServiceAccount
  name: database-hooks
  namespace: database-hooks
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
  name: database-hooks-own-secrets
  namespace: database-hooks
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: database-hooks-own-secrets
subjects:
- kind: ServiceAccount
  name: database-hooks
  namespace: database-hooks
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
  name: database-hooks
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: database-hooks
subjects:
- kind: ServiceAccount
  name: database-hooks
  namespace: database-hooks
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
  name: database-hooks-cluster-secret-store
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: database-hooks-cluster-secret-store
subjects:
- kind: ServiceAccount
  name: database-hooks
  namespace: database-hooks
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
  name: database-hooks-druid
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: database-hooks-druid
subjects:
- kind: ServiceAccount
  name: database-hooks
  namespace: database-hooks
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
  name: database-hooks-druid-secrets
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: database-hooks-druid-secrets
subjects:
- kind: ServiceAccount
  name: database-hooks
  namespace: database-hooks
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
  name: database-hooks-events
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: database-hooks-events
subjects:
- kind: ServiceAccount
  name: database-hooks
  namespace: database-hooks
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
  name: database-hooks-init-sql
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: database-hooks-init-sql
subjects:
- kind: ServiceAccount
  name: database-hooks
  namespace: database-hooks
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
  name: database-hooks-target-secrets
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: database-hooks-target-secrets
subjects:
- kind: ServiceAccount
  name: database-hooks
  namespace: database-hooks
---
apiVersion: v1
data:
  openbao.crt: |
    a certificate
  postgresql.crt: |
    a certificate
kind: ConfigMap
metadata:
  name: database-hooks-ca-cdbd76b9h4
  namespace: database-hooks
---
apiVersion: v1
data:
  openbao.crt: YSBjZXJ0aWZpY2F0ZQo=
kind: Secret
metadata:
  name: database-hooks-store-ca
  namespace: database-hooks
type: Opaque
---
apiVersion: v1
kind: Secret
metadata:
  annotations:
    kustomize.toolkit.fluxcd.io/ssa: merge
  labels:
    app.kubernetes.io/name: database-hooks
  name: database-hooks-tls
  namespace: database-hooks
---
apiVersion: v1
kind: Secret
metadata:
  annotations:
    kustomize.toolkit.fluxcd.io/ssa: merge
  labels:
    app.kubernetes.io/name: database-hooks
  name: database-hooks-token
  namespace: database-hooks
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
  name: database-hooks
  namespace: database-hooks
spec:
  ports:
  - appProtocol: https
    name: http
    port: 8080
    protocol: TCP
    targetPort: http
  selector:
    app.kubernetes.io/name: database-hooks
  type: ClusterIP
---
apiVersion: apps/v1
kind: Deployment
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
  name: database-hooks
  namespace: database-hooks
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: database-hooks
  strategy:
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
    type: RollingUpdate
  template:
    metadata:
      annotations:
        kubectl.kubernetes.io/default-container: hooks
      labels:
        app.kubernetes.io/name: database-hooks
    spec:
      containers:
      - args:
        - serve
        env:
        - name: OPENBAO_ADDRESS
          value: https://openbao.openbao:8200
        - name: OPENBAO_CA_FILE
          value: /etc/database-hooks/ca/openbao.crt
        - name: POSTGRES_CA_FILE
          value: /etc/database-hooks/ca/postgresql.crt
        - name: SERVE_INIT_SQL
          value: "true"
        - name: INIT_SQL_IMAGE
          value: registry.example.internal/database-hooks:0.12.0
        - name: SERVE_DRUID
          value: "true"
        - name: SECRET_STORE_KIND
          value: ClusterSecretStore
        - name: SECRET_STORE_NAME
          value: database-hooks
        - name: CONTROLLER_NAMESPACE
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.namespace
        - name: HOOK_TOKEN_FILES
          value: /etc/database-hooks/token/token,/etc/database-hooks/token/previous
        - name: TLS_CERT_FILE
          value: /etc/database-hooks/tls/tls.crt
        - name: TLS_KEY_FILE
          value: /etc/database-hooks/tls/tls.key
        - name: OPENBAO_AUTH
          value: kubernetes
        - name: OPENBAO_ROLE
          value: database-hooks
        image: registry.example.internal/database-hooks:0.12.0
        imagePullPolicy: IfNotPresent
        lifecycle:
          preStop:
            sleep:
              seconds: 5
        livenessProbe:
          failureThreshold: 3
          httpGet:
            path: /healthz
            port: http
            scheme: HTTPS
          periodSeconds: 10
          timeoutSeconds: 5
        name: hooks
        ports:
        - containerPort: 8080
          name: http
          protocol: TCP
        readinessProbe:
          failureThreshold: 2
          httpGet:
            path: /readyz
            port: http
            scheme: HTTPS
          periodSeconds: 5
          timeoutSeconds: 5
        resources:
          limits:
            memory: 512Mi
          requests:
            cpu: 100m
            memory: 128Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        volumeMounts:
        - mountPath: /etc/database-hooks/token
          name: token
          readOnly: true
        - mountPath: /etc/database-hooks/tls
          name: tls
          readOnly: true
        - mountPath: /etc/database-hooks/ca
          name: ca
          readOnly: true
      initContainers:
      - args:
        - make-secrets
        - database-hooks
        image: registry.example.internal/database-hooks:0.12.0
        imagePullPolicy: IfNotPresent
        name: make-secrets
        resources:
          limits:
            memory: 512Mi
          requests:
            cpu: 100m
            memory: 128Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
      securityContext:
        fsGroup: 65532
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: database-hooks
      terminationGracePeriodSeconds: 45
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            app.kubernetes.io/name: database-hooks
        maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
      volumes:
      - name: token
        secret:
          defaultMode: 288
          secretName: database-hooks-token
      - name: tls
        secret:
          defaultMode: 288
          secretName: database-hooks-tls
      - configMap:
          name: database-hooks-ca-cdbd76b9h4
          optional: true
        name: ca
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
  name: database-hooks
  namespace: database-hooks
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: database-hooks
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: external-secrets.io/v1
kind: ClusterSecretStore
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
  name: database-hooks
spec:
  provider:
    vault:
      auth:
        kubernetes:
          mountPath: kubernetes
          role: database-hooks_all-namespaces
          serviceAccountRef:
            audiences:
            - database-hooks
            name: default
      caProvider:
        key: openbao.crt
        name: database-hooks-store-ca
        namespace: database-hooks
        type: Secret
      path: secret
      server: https://openbao.openbao:8200
      version: v2
---
apiVersion: metacontroller.k8s.io/v1alpha1
kind: CompositeController
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
  name: druidingestions.druid.apache.org
spec:
  childResources: []
  generateSelector: true
  hooks:
    customize:
      version: v2
      webhook:
        authorization:
          secretRef:
            key: token
            name: database-hooks-token
            namespace: database-hooks
          type: Bearer
        caBundle:
          secretRef:
            key: ca.crt
            name: database-hooks-tls
            namespace: database-hooks
        path: /ingestion/customize
        service:
          name: database-hooks
          namespace: database-hooks
          port: 8080
          protocol: https
        timeout: 30s
    finalize:
      version: v2
      webhook:
        authorization:
          secretRef:
            key: token
            name: database-hooks-token
            namespace: database-hooks
          type: Bearer
        caBundle:
          secretRef:
            key: ca.crt
            name: database-hooks-tls
            namespace: database-hooks
        path: /ingestion/finalize
        service:
          name: database-hooks
          namespace: database-hooks
          port: 8080
          protocol: https
        timeout: 30s
    sync:
      version: v2
      webhook:
        authorization:
          secretRef:
            key: token
            name: database-hooks-token
            namespace: database-hooks
          type: Bearer
        caBundle:
          secretRef:
            key: ca.crt
            name: database-hooks-tls
            namespace: database-hooks
        path: /ingestion/sync
        service:
          name: database-hooks
          namespace: database-hooks
          port: 8080
          protocol: https
        timeout: 30s
  parentResource:
    apiVersion: druid.apache.org/v1alpha1
    resource: druidingestions
  resyncPeriodSeconds: 60
---
apiVersion: metacontroller.k8s.io/v1alpha1
kind: CompositeController
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
  name: postgresqlinstances.database.ddupan.top
spec:
  childResources: []
  generateSelector: true
  hooks:
    finalize:
      version: v2
      webhook:
        authorization:
          secretRef:
            key: token
            name: database-hooks-token
            namespace: database-hooks
          type: Bearer
        caBundle:
          secretRef:
            key: ca.crt
            name: database-hooks-tls
            namespace: database-hooks
        path: /instance/finalize
        service:
          name: database-hooks
          namespace: database-hooks
          port: 8080
          protocol: https
        timeout: 30s
    sync:
      version: v2
      webhook:
        authorization:
          secretRef:
            key: token
            name: database-hooks-token
            namespace: database-hooks
          type: Bearer
        caBundle:
          secretRef:
            key: ca.crt
            name: database-hooks-tls
            namespace: database-hooks
        path: /instance/sync
        service:
          name: database-hooks
          namespace: database-hooks
          port: 8080
          protocol: https
        timeout: 30s
  parentResource:
    apiVersion: database.ddupan.top/v1alpha1
    ignoreStatusChanges: true
    resource: postgresqlinstances
  resyncPeriodSeconds: 60
---
apiVersion: metacontroller.k8s.io/v1alpha1
kind: CompositeController
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
  name: postgresqllogins.database.ddupan.top
spec:
  childResources:
  - apiVersion: external-secrets.io/v1
    resource: externalsecrets
    updateStrategy:
      method: InPlace
  generateSelector: true
  hooks:
    customize:
      version: v2
      webhook:
        authorization:
          secretRef:
            key: token
            name: database-hooks-token
            namespace: database-hooks
          type: Bearer
        caBundle:
          secretRef:
            key: ca.crt
            name: database-hooks-tls
            namespace: database-hooks
        path: /login/customize
        service:
          name: database-hooks
          namespace: database-hooks
          port: 8080
          protocol: https
        timeout: 30s
    finalize:
      version: v2
      webhook:
        authorization:
          secretRef:
            key: token
            name: database-hooks-token
            namespace: database-hooks
          type: Bearer
        caBundle:
          secretRef:
            key: ca.crt
            name: database-hooks-tls
            namespace: database-hooks
        path: /login/finalize
        service:
          name: database-hooks
          namespace: database-hooks
          port: 8080
          protocol: https
        timeout: 30s
    sync:
      version: v2
      webhook:
        authorization:
          secretRef:
            key: token
            name: database-hooks-token
            namespace: database-hooks
          type: Bearer
        caBundle:
          secretRef:
            key: ca.crt
            name: database-hooks-tls
            namespace: database-hooks
        path: /login/sync
        service:
          name: database-hooks
          namespace: database-hooks
          port: 8080
          protocol: https
        timeout: 30s
  parentResource:
    apiVersion: database.ddupan.top/v1alpha1
    ignoreStatusChanges: true
    resource: postgresqllogins
  resyncPeriodSeconds: 36000
---
apiVersion: metacontroller.k8s.io/v1alpha1
kind: CompositeController
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
  name: postgresqltenants.database.ddupan.top
spec:
  childResources:
  - apiVersion: external-secrets.io/v1
    resource: externalsecrets
    updateStrategy:
      method: InPlace
  generateSelector: true
  hooks:
    customize:
      version: v2
      webhook:
        authorization:
          secretRef:
            key: token
            name: database-hooks-token
            namespace: database-hooks
          type: Bearer
        caBundle:
          secretRef:
            key: ca.crt
            name: database-hooks-tls
            namespace: database-hooks
        path: /tenant/customize
        service:
          name: database-hooks
          namespace: database-hooks
          port: 8080
          protocol: https
        timeout: 30s
    finalize:
      version: v2
      webhook:
        authorization:
          secretRef:
            key: token
            name: database-hooks-token
            namespace: database-hooks
          type: Bearer
        caBundle:
          secretRef:
            key: ca.crt
            name: database-hooks-tls
            namespace: database-hooks
        path: /tenant/finalize
        service:
          name: database-hooks
          namespace: database-hooks
          port: 8080
          protocol: https
        timeout: 30s
    sync:
      version: v2
      webhook:
        authorization:
          secretRef:
            key: token
            name: database-hooks-token
            namespace: database-hooks
          type: Bearer
        caBundle:
          secretRef:
            key: ca.crt
            name: database-hooks-tls
            namespace: database-hooks
        path: /tenant/sync
        service:
          name: database-hooks
          namespace: database-hooks
          port: 8080
          protocol: https
        timeout: 30s
  parentResource:
    apiVersion: database.ddupan.top/v1alpha1
    ignoreStatusChanges: true
    resource: postgresqltenants
  resyncPeriodSeconds: 36000
---
apiVersion: metacontroller.k8s.io/v1alpha1
kind: DecoratorController
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
  name: init-sql.database.ddupan.top
spec:
  attachments:
  - apiVersion: batch/v1
    resource: jobs
    updateStrategy:
      method: OnDelete
  - apiVersion: v1
    resource: serviceaccounts
    updateStrategy:
      method: OnDelete
  - apiVersion: rbac.authorization.k8s.io/v1
    resource: roles
    updateStrategy:
      method: OnDelete
  - apiVersion: rbac.authorization.k8s.io/v1
    resource: rolebindings
    updateStrategy:
      method: OnDelete
  hooks:
    customize:
      version: v2
      webhook:
        authorization:
          secretRef:
            key: token
            name: database-hooks-token
            namespace: database-hooks
          type: Bearer
        caBundle:
          secretRef:
            key: ca.crt
            name: database-hooks-tls
            namespace: database-hooks
        path: /initsql/customize
        service:
          name: database-hooks
          namespace: database-hooks
          port: 8080
          protocol: https
        timeout: 30s
    sync:
      version: v2
      webhook:
        authorization:
          secretRef:
            key: token
            name: database-hooks-token
            namespace: database-hooks
          type: Bearer
        caBundle:
          secretRef:
            key: ca.crt
            name: database-hooks-tls
            namespace: database-hooks
        path: /initsql/sync
        service:
          name: database-hooks
          namespace: database-hooks
          port: 8080
          protocol: https
        timeout: 30s
  resources:
  - apiVersion: postgres-operator.crunchydata.com/v1beta1
    labelSelector:
      matchExpressions:
      - key: database.ddupan.top/init-sql
        operator: In
        values:
        - enabled
        - composite
        - decorator
    resource: postgresclusters
  resyncPeriodSeconds: 60
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/name: database-hooks
  name: database-hooks
  namespace: database-hooks
spec:
  ingress:
  - from:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: metacontroller
    ports:
    - port: http
      protocol: TCP
  podSelector:
    matchLabels:
      app.kubernetes.io/name: database-hooks
  policyTypes:
  - Ingress
