# Replace the addresses, namespaces and ports; see docs/operate/security.md#restrict-egress.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: database-hooks-egress
  namespace: database-hooks
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: database-hooks
  policyTypes: [Egress]
  egress:
    - to:  # the API server
        - ipBlock: {cidr: 192.0.2.10/32}
      ports: [{port: 6443}]
    - to:  # DNS
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: kube-system}
      ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]
    - to:  # OpenBao
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: openbao}
      ports: [{port: 8200}]
    - to:  # PostgreSQL and its pooler
        - ipBlock: {cidr: 198.51.100.0/24}
      ports: [{port: 5432}, {port: 6432}]
    - to:  # Druid's Router
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: druid}
      ports: [{port: 8888}]
