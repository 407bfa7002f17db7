{{- /* User permissions, aggregated into the built-in view, edit and admin roles. */}}
{{- $kinds := dict }}
{{- if .Values.postgresql.enabled }}
{{- $_ := set $kinds "database-hooks" (list "database.ddupan.top" "postgresqltenants, postgresqllogins") }}
{{- end }}
{{- if .Values.druid.enabled }}
{{- $_ := set $kinds "database-hooks-druid" (list "druid.apache.org" "druidingestions") }}
{{- end }}
{{- $edit := dict "rbac.authorization.k8s.io/aggregate-to-edit" "true" "rbac.authorization.k8s.io/aggregate-to-admin" "true" }}
{{- $view := merge (dict "rbac.authorization.k8s.io/aggregate-to-view" "true") $edit }}
{{- range $name, $kind := $kinds }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}-view
  labels:
    {{- include "database-hooks.labelsWith" (list $ $view) | nindent 4 }}
rules:
  - apiGroups: [{{ index $kind 0 }}]
    resources: [{{ index $kind 1 }}]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}-edit
  labels:
    {{- include "database-hooks.labelsWith" (list $ $edit) | nindent 4 }}
rules:
  - apiGroups: [{{ index $kind 0 }}]
    resources: [{{ index $kind 1 }}]
    verbs: [create, delete, deletecollection, patch, update]
{{- end }}
