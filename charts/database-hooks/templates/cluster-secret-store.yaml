{{- /* The auth mount, role and audience match those of hooks onboard --all-namespaces. */}}
{{- if include "database-hooks.clusterSecretStore" . }}
{{- $settings := include "database-hooks.settings" . | fromYaml }}
{{- if and $settings.OPENBAO_CA_FILE (not (.Values.ca).openbao) }}
{{- fail "the ClusterSecretStore cannot read OPENBAO_CA_FILE: set ca.openbao to that CA" }}
{{- end }}
{{- $authMount := "kubernetes" }}
{{- if eq ($settings.OPENBAO_AUTH | default "kubernetes") "kubernetes" }}
{{- $authMount = $settings.OPENBAO_AUTH_MOUNT | default "kubernetes" }}
{{- end }}
apiVersion: external-secrets.io/v1
kind: ClusterSecretStore
metadata:
  name: {{ $settings.SECRET_STORE_NAME | default "database-hooks" | quote }}
  labels:
    {{- include "database-hooks.labels" . | nindent 4 }}
spec:
  provider:
    vault:
      server: {{ $settings.OPENBAO_CONSUMER_ADDRESS | default $settings.OPENBAO_ADDRESS | quote }}
      {{- with $settings.OPENBAO_NAMESPACE }}
      namespace: {{ trimAll "/" . | quote }}
      {{- end }}
      path: {{ $settings.OPENBAO_MOUNT | default "secret" | trimAll "/" | quote }}
      version: v2
      {{- with (.Values.ca).openbao }}
      caBundle: {{ b64enc . }}
      {{- end }}
      auth:
        kubernetes:
          mountPath: {{ trimAll "/" $authMount | quote }}
          role: {{ printf "%s_all-namespaces" ($settings.OPENBAO_ROLE | default "database-hooks") | quote }}
          serviceAccountRef:  # without a namespace, so that of each ExternalSecret applies
            name: default
            audiences: [database-hooks]
{{- $rules := list (dict "apiGroups" (list "external-secrets.io") "resources" (list "clustersecretstores") "verbs" (list "get")) }}
---
{{ include "database-hooks.role" (list . "ClusterRole" "database-hooks-cluster-secret-store" $rules) }}
{{- end }}
