# Allows ingress only from Metacontroller. Egress is unrestricted, because the Instances define the
# server addresses. To scrape /metrics, add the monitoring namespace to `from`.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: database-hooks
  namespace: database-hooks
  labels:
    app.kubernetes.io/name: database-hooks
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: database-hooks
  policyTypes: [Ingress]
  ingress:
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: metacontroller
      ports:
        - port: http
          protocol: TCP
