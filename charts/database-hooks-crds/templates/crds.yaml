{{- /* files is a symlink to crds/. */}}
{{- if .Values.postgresql }}
---
{{ .Files.Get "files/postgresqlinstances.database.ddupan.top.yaml" }}
---
{{ .Files.Get "files/postgresqltenants.database.ddupan.top.yaml" }}
---
{{ .Files.Get "files/postgresqllogins.database.ddupan.top.yaml" }}
{{- end }}
{{- if .Values.druid }}
---
{{ .Files.Get "files/druidingestions.druid.apache.org.yaml" }}
{{- end }}
{{- if .Values.initSql }}
---
{{ .Files.Get "files/init-sql/postgresclusters.postgres-operator.crunchydata.com.yaml" }}
{{- end }}
