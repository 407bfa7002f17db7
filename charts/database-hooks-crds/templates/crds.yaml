{{- /* A copy from crds/, written by make docs. Arguments: (list root path). */}}
{{- define "database-hooks-crds.file" -}}
{{- $path := printf "files/%s" (index . 1) -}}
{{- (index . 0).Files.Get $path | required (printf "the chart is incomplete: %s is missing" $path) -}}
{{- end }}
{{- if .Values.postgresql }}
---
{{ include "database-hooks-crds.file" (list . "postgresqlinstances.database.ddupan.top.yaml") }}
---
{{ include "database-hooks-crds.file" (list . "postgresqltenants.database.ddupan.top.yaml") }}
---
{{ include "database-hooks-crds.file" (list . "postgresqllogins.database.ddupan.top.yaml") }}
{{- end }}
{{- if .Values.druid }}
---
{{ include "database-hooks-crds.file" (list . "druidingestions.druid.apache.org.yaml") }}
{{- end }}
{{- if .Values.initSql }}
---
{{ include "database-hooks-crds.file" (list . "init-sql/postgresclusters.postgres-operator.crunchydata.com.yaml") }}
{{- end }}
{{- if .Values.optionWarnings }}
---
{{ include "database-hooks-crds.file" (list . "option-warnings/policy.yaml") }}
{{- end }}
