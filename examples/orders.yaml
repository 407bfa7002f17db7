# A namespace with a Tenant, and an application that is ready once it has logged in to its database.
apiVersion: v1
kind: Namespace
metadata:
  name: team-a
---
apiVersion: database.ddupan.top/v1alpha1
kind: PostgreSQLTenant
metadata:
  name: orders
  namespace: team-a
spec:
  instanceRef: shared
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: orders
  namespace: team-a
spec:
  selector:
    matchLabels:
      app: orders
  template:
    metadata:
      labels:
        app: orders
    spec:
      terminationGracePeriodSeconds: 1  # sleep ignores SIGTERM
      containers:
        - name: orders
          image: docker.io/library/postgres:17
          command: [sleep, infinity]
          env:
            - name: DATABASE_URL
              valueFrom:
                secretKeyRef:
                  name: shared-orders-postgresql
                  key: uri
            - name: PGSSLROOTCERT
              value: /etc/database/ca.crt
          readinessProbe:
            exec:
              command: [sh, -c, 'psql "$DATABASE_URL" -c "SELECT 1"']
          volumeMounts:
            - name: database
              mountPath: /etc/database
              readOnly: true
      volumes:
        - name: database
          secret:
            secretName: shared-orders-postgresql
