# The output of kubectl hooks onboard --all-namespaces. Do not edit: run make docs.
set -eu
# The Vault CLI accepts the same arguments.
command -v bao >/dev/null || bao() { vault "$@"; }
# Leave an existing auth method unchanged: other clients may use it.
methods=$(bao auth list)
if ! printf '%s\n' "$methods" | grep '^kubernetes/ ' >/dev/null; then
  bao auth enable -path=kubernetes kubernetes
  # This fails for an external server: see docs/start/openbao.md#external-server
  bao write auth/kubernetes/config kubernetes_host=https://kubernetes.default.svc ||
    { bao auth disable kubernetes; exit 1; }
fi
# Warn if a controller on another auth mount has this path. What cannot be read is skipped.
printf '%s\n' "$methods" | while read -r mount type _; do
  [ "$type" = kubernetes ] && [ "$mount" != kubernetes/ ] || continue
  role=auth/${mount}role/database-hooks
  policies=$(bao read -field=token_policies "$role" 2>/dev/null | tr -d '[]') || true
  case $(for policy in $policies; do bao policy read "$policy" 2>/dev/null || true; done) in
    *'"secret/data/postgresql/*"'*)
      echo "warning: $role also has the path secret/data/postgresql, so each cluster can read the other's" \
        "passwords. That is right only if one replaces the other; a separate environment needs" \
        "its own OPENBAO_BASE_PATH (see docs/operate/clusters.md)" >&2
      ;;
  esac
done
bao policy write database-hooks - <<'END'
path "secret/data/postgresql/*" { capabilities = ["create", "update", "read"] }
path "secret/metadata/postgresql/*" { capabilities = ["create", "update", "read", "delete"] }
END
# A role for a different path belongs to another cluster: overwriting it would lock that out.
role=auth/kubernetes/role/database-hooks
policies=$(bao read -field=token_policies "$role" 2>/dev/null | tr -d '[]') || true
rules=$(for policy in $policies; do bao policy read "$policy"; done) || true
case $rules in
  '' | *'"secret/data/postgresql/*"'*) ;;
  *)
    echo "$role is for a path other than secret/data/postgresql: if another cluster uses it, set" \
      "OPENBAO_AUTH_MOUNT; if not, run bao delete $role" >&2
    printf '%s\n' "$rules" |
      sed -n 's/^[[:space:]]*path *\("[^"]*"\).*/its policy has the path \1/p' >&2
    exit 1
    ;;
esac
bao write auth/kubernetes/role/database-hooks token_policies=database-hooks token_ttl=1h \
  bound_service_account_names=database-hooks bound_service_account_namespaces=database-hooks
# A role for a different path belongs to another cluster: overwriting it would lock that out.
role=auth/kubernetes/role/database-hooks_all-namespaces
policies=$(bao read -field=token_policies "$role" 2>/dev/null | tr -d '[]') || true
rules=$(for policy in $policies; do bao policy read "$policy"; done) || true
case $rules in
  '' | *'"secret/data/postgresql/{{'*) ;;
  *)
    echo "$role is for a path other than secret/data/postgresql: if another cluster uses it, set" \
      "OPENBAO_AUTH_MOUNT; if not, run bao delete $role" >&2
    printf '%s\n' "$rules" |
      sed -n 's/^[[:space:]]*path *\("[^"]*"\).*/its policy has the path \1/p' >&2
    exit 1
    ;;
esac
# Anyone who can create a namespace can read everything under secret/postgresql/<its name>/,
# retained passwords included, in every cluster that shares this path. So store nothing else under
# it, and do not nest another base path in it.
# External Secrets must be 0.17.0 or later: earlier versions share a token between namespaces.
accessor=$(bao read -field=accessor sys/auth/kubernetes)
bao policy write database-hooks_all-namespaces@kubernetes - <<END
path "secret/data/postgresql/{{identity.entity.aliases.$accessor.metadata.service_account_namespace}}/*" { capabilities = ["read"] }
END
bao write auth/kubernetes/role/database-hooks_all-namespaces token_policies=database-hooks_all-namespaces@kubernetes token_ttl=1h \
  bound_service_account_names=default bound_service_account_namespaces='*' \
  audience=database-hooks alias_name_source=serviceaccount_name
