{{- if .Values.druid.enabled }}
apiVersion: metacontroller.k8s.io/v1alpha1
kind: CompositeController
metadata:
  name: druidingestions.druid.apache.org
  labels:
    {{- include "database-hooks.labels" . | nindent 4 }}
spec:
  parentResource:
    apiVersion: druid.apache.org/v1alpha1
    resource: druidingestions
  # Tasks and supervisors exist only in Druid, so an ingestion has no children.
  childResources: []
  generateSelector: true
  resyncPeriodSeconds: 60
  hooks:
    sync:
      {{- include "database-hooks.hook" (list . "/ingestion/sync") | nindent 6 }}
    finalize:
      {{- include "database-hooks.hook" (list . "/ingestion/finalize") | nindent 6 }}
    customize:
      {{- include "database-hooks.hook" (list . "/ingestion/customize") | nindent 6 }}
{{- end }}
