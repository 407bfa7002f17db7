{{- /*
The first Pod populates these Secrets, and Metacontroller caches their data, so Helm must not change it.

- A missing Secret is created as a Helm hook. That keeps it out of the release manifest, where a
  forced upgrade or rollback would replace it. Once it exists, it is no longer rendered.
- Without a cluster (helm template, Argo CD), it is an ordinary empty Secret, because Argo CD
  recreates hooks on every sync.
- A Secret that chart 0.1 put in the release manifest must stay there, or Helm would delete it.
  It is rendered with its current data. Unlike data, stringData is not removed by a rollback to a
  revision that lacks it.
*/}}
{{- $hasCluster := lookup "rbac.authorization.k8s.io/v1" "ClusterRole" "" "view" }}
{{- range list "database-hooks-token" "database-hooks-tls" }}
{{- $found := lookup "v1" "Secret" $.Release.Namespace . }}
{{- $owner := dig "metadata" "annotations" "meta.helm.sh/release-name" "" $found }}
{{- if or (not $found) (eq $owner $.Release.Name) }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ . }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "database-hooks.labels" $ | nindent 4 }}
  annotations:
    {{- if $found }}
    helm.toolkit.fluxcd.io/driftDetection: disabled  # Flux would otherwise revert a rotation
    {{- else if $hasCluster }}
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/resource-policy: keep  # the previous revision may list a Secret of this name
    {{- else }}
    kustomize.toolkit.fluxcd.io/ssa: merge  # Flux otherwise removes keys written with kubectl
    {{- end }}
{{- with pick ($found.data | default dict) "token" "previous" "tls.crt" "tls.key" "ca.crt" }}
stringData:
  {{- range $key, $value := . }}
  {{ $key }}: {{ b64dec $value | quote }}
  {{- end }}
{{- end }}
{{- end }}
{{- end }}
