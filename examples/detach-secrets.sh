#!/bin/sh
# Deletes every Tenant and login of the cluster, and keeps their Secrets, databases and roles.
# Run it only as step 4 of docs/operate/uninstall.md#keep-everything-working.
set -eu
if [ $# -gt 0 ]; then
  echo "detach-secrets.sh takes no arguments, and uses kubectl's current context." >&2
  exit 2
fi

servers='jsonpath={.clusters[*].cluster.server}'
server=$(kubectl config view --minify -o "$servers" 2>/dev/null || kubectl config view -o "$servers")
minor=$(kubectl version --client -o json | sed -n 's/.*"gitVersion": "v1\.\([0-9]*\).*/\1/p')
if echo "$server" | grep -Eq '://[^/ ]+/+[^/ ]' && [ "${minor:-0}" -lt 34 ]; then
  echo 'The server has a path, which this kubectl omits for --raw, so the deletions could reach another cluster.' >&2
  echo 'Use kubectl 1.34 or later, or a context whose server has no path.' >&2
  exit 1
fi
managed=app.kubernetes.io/managed-by=database-hooks
# kubectl's own wait can last forever if Metacontroller recreates an ExternalSecret.
kubectl delete externalsecrets -A -l "$managed" --cascade=orphan --wait=false
while true; do
  deleting=$(kubectl get externalsecrets -A -l "$managed" -o jsonpath='{.items[*].metadata.deletionTimestamp}')
  [ -n "$deleting" ] || break
  sleep 1
done
for kind in postgresqllogins postgresqltenants; do
  objects=$(kubectl get "$kind" -A -o jsonpath='{range .items[*]}{.metadata.namespace} {.metadata.name}{"\n"}{end}')
  echo "$objects" | while read -r namespace name; do
    [ -n "$name" ] || continue
    version=$(kubectl -n "$namespace" patch "$kind" "$name" --type=merge \
      -p '{"metadata":{"finalizers":null}}' -o jsonpath='{.metadata.resourceVersion}')
    printf '{"propagationPolicy":"Orphan","preconditions":{"resourceVersion":"%s"}}' "$version" |
      kubectl delete --raw "/apis/database.ddupan.top/v1alpha1/namespaces/$namespace/$kind/$name" \
        --interactive=false -f - >/dev/null
  done
done
# An Instance closes a deleted login, unless one of its syncs has seen the detached Secret.
# It looks only at logins that are gone, and the garbage collector needs a moment for that.
while true; do
  deleting=$(kubectl get postgresqllogins -A -o jsonpath='{.items[*].metadata.deletionTimestamp}')
  [ -n "$deleting" ] || break
  sleep 1
done
request=detached-$(date +%s)-$$
instances=$(kubectl get postgresqlinstances -o name)
for instance in $instances; do
  kubectl annotate --overwrite "$instance" "sync-requested-at=$request" >/dev/null
done
code=0
for instance in $instances; do
  if ! kubectl wait "$instance" --timeout=2m --for="jsonpath={.status.lastHandledSyncRequest}=$request" >/dev/null ||
    ! kubectl wait "$instance" --timeout=0 --for=condition=Ready >/dev/null; then
    echo "Keep the Secrets as they are until $instance is Ready or deleted, or it closes their logins." >&2
    code=1
  fi
  warning=$(kubectl get "$instance" -o jsonpath='{.status.conditions[?(@.type=="Warning")].message}')
  case $warning in *'may have been deleted'*)
    echo "Keep the Secrets as they are until this warning of $instance has ended: $warning" >&2
    code=1
    ;;
  esac
done
[ "$code" = 0 ]
