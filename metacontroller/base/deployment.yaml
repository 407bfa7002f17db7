# The controller is stateless and supports any number of replicas.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: database-hooks
  namespace: database-hooks
  labels:
    app.kubernetes.io/name: database-hooks
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: database-hooks
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
  template:
    metadata:
      labels:
        app.kubernetes.io/name: database-hooks
      annotations:
        kubectl.kubernetes.io/default-container: hooks
    spec:
      serviceAccountName: database-hooks
      # Covers the preStop delay (5 s) and draining in-flight requests (35 s).
      terminationGracePeriodSeconds: 45
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: database-hooks
      initContainers:
        - name: make-secrets  # populates the Secrets in secrets.yaml if they are empty
          image: database-hooks:0.13.0
          imagePullPolicy: IfNotPresent
          args: [make-secrets, database-hooks]
          resources:
            requests:
              cpu: 100m
              memory: 128Mi
            limits:
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
      containers:
        - name: hooks
          image: database-hooks:0.13.0
          imagePullPolicy: IfNotPresent
          args: [serve]
          ports:
            - name: http
              containerPort: 8080
              protocol: TCP
          # --- SETTINGS: replace the values; docs/reference/settings.md lists all settings ----------------
          env:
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
            - name: OPENBAO_ADDRESS
              value: https://openbao.openbao:8200
            - name: OPENBAO_AUTH
              value: kubernetes
            - name: OPENBAO_ROLE
              value: database-hooks
          # --- end of settings ------------------------------------------------------------------
          livenessProbe:
            httpGet:
              path: /healthz
              port: http
              scheme: HTTPS
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
              scheme: HTTPS
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 2
          lifecycle:
            preStop:
              # Metacontroller reuses connections, so keep serving until the endpoint is removed.
              sleep:
                seconds: 5
          resources:
            requests:
              cpu: 100m
              memory: 128Mi
            limits:
              memory: 512Mi  # about 90Mi when idle; the rest is for in-flight requests
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: token
              mountPath: /etc/database-hooks/token
              readOnly: true
            - name: tls
              mountPath: /etc/database-hooks/tls
              readOnly: true
            - name: ca
              mountPath: /etc/database-hooks/ca
              readOnly: true
      volumes:
        - name: token
          secret:
            secretName: database-hooks-token
            defaultMode: 0440
        - name: tls
          secret:
            secretName: database-hooks-tls
            defaultMode: 0440
        # CA bundles for POSTGRES_CA_FILE and OPENBAO_CA_FILE.
        - name: ca
          configMap:
            name: database-hooks-ca
            optional: true
