apiVersion: v2
name: database-hooks-crds
description: The CRDs of database-hooks, which are kept when the release is uninstalled
type: application
version: 0.11.1
appVersion: 0.11.1
kubeVersion: ">=1.32.0-0"
