# application-health.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: argocd-cm
data:
  resource.customizations.health.argoproj.io_Application: |
    local status = obj.status or {}
    if status.sync and status.sync.status == "Synced" and status.health then
      return {status = status.health.status}
    end
    return {status = "Progressing"}
