apiVersion: v2
name: database-hooks-crds
description: The CRDs of database-hooks, which are kept when the release is uninstalled
type: application
version: 0.11.2
appVersion: 0.11.2
kubeVersion: ">=1.32.0-0"
