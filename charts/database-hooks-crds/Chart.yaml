apiVersion: v2
name: database-hooks-crds
description: The CRDs of database-hooks, which are kept when the release is uninstalled
type: application
version: 0.13.0
appVersion: 0.13.0
kubeVersion: ">=1.32.0-0"
