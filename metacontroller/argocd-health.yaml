# Argo CD health checks for the database-hooks kinds. Install them with:
# kubectl -n argocd patch configmap argocd-cm --patch-file metacontroller/argocd-health.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: argocd-cm
data:
  resource.customizations.health.database.ddupan.top_PostgreSQLInstance: &health |
    local health = {status = "Progressing", message = "Waiting for the controller to sync"}
    local generation = obj.metadata.generation
    if obj.status == nil or obj.status.observedGeneration ~= generation then
      return health
    end
    for _, condition in ipairs(obj.status.conditions or {}) do
      -- True and False apply only to the generation for which they were evaluated.
      local current = condition.status == "Unknown" or condition.observedGeneration == generation
      if condition.type == "Ready" and current then
        health.message = condition.reason .. ": " .. condition.message
        if condition.status == "False" then
          health.status = "Degraded"
        elseif condition.reason == "Suspended" then
          health.status = "Suspended"
        elseif condition.status == "True" then
          health.status = "Healthy"
        end
      end
    end
    return health
  resource.customizations.health.database.ddupan.top_PostgreSQLTenant: *health
  resource.customizations.health.database.ddupan.top_PostgreSQLLogin: *health
  resource.customizations.health.druid.apache.org_DruidIngestion: *health
