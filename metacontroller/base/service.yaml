apiVersion: v1
kind: Service
metadata:
  name: database-hooks
  namespace: database-hooks
  labels:
    app.kubernetes.io/name: database-hooks
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: database-hooks
  ports:
    - name: http  # overlays and ServiceMonitors refer to this name
      appProtocol: https  # Istio would otherwise infer plain HTTP from the name
      port: 8080
      targetPort: http
      protocol: TCP
