apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-migrate
  annotations:
    # With --wait, Helm 4 starts it once the Tenant and the other resources are ready.
    helm.sh/hook: post-install,post-upgrade
    # Argo CD uses these instead: after the Tenant, and before the application in wave 0.
    argocd.argoproj.io/hook: Sync
    argocd.argoproj.io/sync-wave: "-1"
spec:
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: migrate
          image: docker.io/library/postgres:17
          # Kubernetes expands $(NAME) in a command, and turns $$ into $.
          command: [psql, --command, {{ .Values.sql | replace "$" "$$" | quote }}]
          envFrom:
            - secretRef:
                name: {{ .Release.Name }}-database
          env:
            - name: PGSSLROOTCERT
              value: /etc/database/ca.crt
          volumeMounts:
            - name: database
              mountPath: /etc/database
              readOnly: true
      volumes:
        - name: database
          secret:
            secretName: {{ .Release.Name }}-database
