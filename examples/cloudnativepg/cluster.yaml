# The Cluster of docs/guides/cloudnativepg.md, which explains each choice.
apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata:
  name: pg
  namespace: databases
spec:
  instances: 2
  imageName: ghcr.io/cloudnative-pg/postgresql:17-standard-trixie
  storage:
    size: 1Gi
  smartShutdownTimeout: 5
  certificates:
    serverCASecret: postgresql-ca
    serverAltDNSNames: [pg-pooler.databases.svc]
  postgresql:
    synchronous: {method: any, number: 1, dataDurability: preferred}
    pg_hba:
      - hostnossl all all all reject
      - hostssl postgres hooks_admin all scram-sha-256
      - hostssl postgres,template1,app all all reject
