apiVersion: v2
name: database-hooks
description: Metacontroller hooks for PostgreSQL tenants, init SQL and Druid ingestion
type: application
version: 0.11.2
appVersion: 0.11.2
kubeVersion: ">=1.32.0-0"
