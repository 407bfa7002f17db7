{{- $derived := regexReplaceAll "[-.]" .Release.Name "_" }}
{{- if regexMatch "^([0-9]|pg_|(postgres|template[01]|public|none)$)" $derived }}
{{- $derived = print "db_" $derived }}
{{- end }}
{{- $database := .Values.database | default $derived -}}
# An ordinary resource. As a hook, it would be deleted and recreated at each deployment.
apiVersion: database.ddupan.top/v1alpha1
kind: PostgreSQLTenant
metadata:
  name: {{ quote .Release.Name }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    argocd.argoproj.io/sync-wave: "-2"
    database.ddupan.top/secret-keys: |
      PGHOST: $(host)
      PGPORT: $(port)
      PGDATABASE: $(database)
      PGUSER: $(username)
      PGPASSWORD: $(password)
      PGSSLMODE: $(sslmode)
spec:
  instanceRef: {{ .Values.instance }}
  {{- if ne $database .Release.Name }}
  database: {{ quote $database }}
  loginRole: {{ quote $database }}
  {{- end }}
  extensions: {{ toJson .Values.extensions }}
  credential:
    secretName: {{ .Release.Name }}-database
