# NOT FOR PRODUCTION: the root token is public, and there is no TLS.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: openbao
---
# Lets OpenBao verify the ServiceAccount tokens with which its clients log in.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: database-hooks-trial-openbao
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: system:auth-delegator
subjects:
  - kind: ServiceAccount
    name: openbao
    namespace: database-hooks-trial
---
apiVersion: v1
kind: Service
metadata:
  name: openbao
spec:
  type: ClusterIP
  selector:
    app: openbao
  ports:
    - port: 8200
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: openbao
spec:
  serviceName: openbao
  selector:
    matchLabels:
      app: openbao
  template:
    metadata:
      labels:
        app: openbao
    spec:
      serviceAccountName: openbao
      securityContext:
        runAsNonRoot: true
        runAsUser: 100  # the image's user openbao
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: openbao
          image: quay.io/openbao/openbao:2.7.4
          command: [bao, server, -config=/openbao/config/openbao.hcl]
          env:
            - name: BAO_ADDR
              value: http://127.0.0.1:8200
            - name: BAO_TOKEN
              value: not-for-production
          lifecycle:
            postStart:  # the Pod is not ready until this has finished
              exec:
                command: [sh, /openbao/config/prepare.sh]
          readinessProbe:
            httpGet:
              path: /v1/sys/health
              port: 8200
            periodSeconds: 2
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /openbao/file
            - name: files
              mountPath: /openbao/config
      volumes:
        - name: files
          configMap:
            name: openbao
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 1Gi
