{{- /* The objects of a copy from crds/, written by make docs, with commonLabels. Arguments: (list root path). */}}
{{- define "database-hooks-crds.file" -}}
{{- $root := index . 0 -}}
{{- $path := printf "files/%s" (index . 1) -}}
{{- $text := $root.Files.Get $path | required (printf "the chart is incomplete: %s is missing" $path) -}}
{{- range regexSplit "(?m)^---" $text -1 }}
{{- $object := fromYaml . }}
{{- $labels := $object.metadata.labels }}
{{- range $name, $value := $root.Values.commonLabels }}
{{- if not (or (hasKey $labels $name) (kindIs "invalid" $value)) }}
{{- $_ := set $labels $name (kindIs "string" $value | ternary $value (toJson $value)) }}
{{- end }}
{{- end }}
---
{{ toYaml $object }}
{{- end }}
{{- end }}
{{- if .Values.postgresql }}
{{ include "database-hooks-crds.file" (list . "postgresqlinstances.database.ddupan.top.yaml") }}
{{ include "database-hooks-crds.file" (list . "postgresqltenants.database.ddupan.top.yaml") }}
{{ include "database-hooks-crds.file" (list . "postgresqllogins.database.ddupan.top.yaml") }}
{{- end }}
{{- if .Values.druid }}
{{ include "database-hooks-crds.file" (list . "druidingestions.druid.apache.org.yaml") }}
{{- end }}
{{- if .Values.initSql }}
{{ include "database-hooks-crds.file" (list . "init-sql/postgresclusters.postgres-operator.crunchydata.com.yaml") }}
{{- end }}
{{- if .Values.optionWarnings }}
{{ include "database-hooks-crds.file" (list . "option-warnings/policy.yaml") }}
{{- end }}
