#!/bin/sh
# Logs in with the Secret of each Tenant and login, and stops at the first failure.
# This is step 3 of docs/operate/uninstall.md#keep-everything-working.
set -eu
if [ $# -gt 0 ]; then
  echo "check-secrets.sh takes no arguments, and uses kubectl's current context." >&2
  exit 2
fi

for kind in pgtenant pglogin; do
  objects=$(kubectl get "$kind" -A -o jsonpath='{range .items[*]}{.metadata.namespace} {.metadata.name}{"\n"}{end}')
  echo "$objects" | while read -r namespace name; do
    [ -n "$name" ] || continue
    echo "$kind $namespace/$name"
    kubectl hooks psql "$kind/$name" -n "$namespace" -- -c 'SELECT 1' </dev/null >/dev/null
  done
done
echo 'Every Secret logs in.'
