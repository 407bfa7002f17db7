{{- if .Values.postgresql.enabled }}
apiVersion: metacontroller.k8s.io/v1alpha1
kind: CompositeController
metadata:
  name: postgresqlinstances.database.ddupan.top
  labels:
    {{- include "database-hooks.labels" . | nindent 4 }}
spec:
  parentResource:
    apiVersion: database.ddupan.top/v1alpha1
    resource: postgresqlinstances
    ignoreStatusChanges: true
  # An Instance has no children and no related objects, so it needs no customize hook.
  childResources: []
  generateSelector: true
  resyncPeriodSeconds: 60
  hooks:
    sync:
      {{- include "database-hooks.hook" (list . "/instance/sync") | nindent 6 }}
    finalize:
      {{- include "database-hooks.hook" (list . "/instance/finalize") | nindent 6 }}
---
apiVersion: metacontroller.k8s.io/v1alpha1
kind: CompositeController
metadata:
  name: postgresqltenants.database.ddupan.top
  labels:
    {{- include "database-hooks.labels" . | nindent 4 }}
spec:
  parentResource:
    apiVersion: database.ddupan.top/v1alpha1
    resource: postgresqltenants
    ignoreStatusChanges: true
  childResources:
    - apiVersion: external-secrets.io/v1
      resource: externalsecrets
      updateStrategy:
        method: InPlace
  generateSelector: true
  resyncPeriodSeconds: 36000
  hooks:
    sync:
      {{- include "database-hooks.hook" (list . "/tenant/sync") | nindent 6 }}
    finalize:
      {{- include "database-hooks.hook" (list . "/tenant/finalize") | nindent 6 }}
    customize:
      {{- include "database-hooks.hook" (list . "/tenant/customize") | nindent 6 }}
---
apiVersion: metacontroller.k8s.io/v1alpha1
kind: CompositeController
metadata:
  name: postgresqllogins.database.ddupan.top
  labels:
    {{- include "database-hooks.labels" . | nindent 4 }}
spec:
  parentResource:
    apiVersion: database.ddupan.top/v1alpha1
    resource: postgresqllogins
    ignoreStatusChanges: true
  childResources:
    - apiVersion: external-secrets.io/v1
      resource: externalsecrets
      updateStrategy:
        method: InPlace
  generateSelector: true
  resyncPeriodSeconds: 36000
  hooks:
    sync:
      {{- include "database-hooks.hook" (list . "/login/sync") | nindent 6 }}
    finalize:
      {{- include "database-hooks.hook" (list . "/login/finalize") | nindent 6 }}
    customize:
      {{- include "database-hooks.hook" (list . "/login/customize") | nindent 6 }}
{{- end }}
