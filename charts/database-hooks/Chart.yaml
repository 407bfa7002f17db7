apiVersion: v2
name: database-hooks
description: Metacontroller hooks for PostgreSQL tenants, init SQL and Druid ingestion
type: application
version: 0.13.0
appVersion: 0.13.0
kubeVersion: ">=1.32.0-0"
