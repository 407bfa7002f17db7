# A root CA and a server's certificate from cert-manager. Give the server the Secret pg-server, and
# annotate its Instance with database.ddupan.top/ca-from=databases/pg-ca.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: self-signed
  namespace: databases
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: pg-ca
  namespace: databases
spec:
  isCA: true
  commonName: pg-ca
  secretName: pg-ca
  duration: 87600h # ten years
  privateKey:
    rotationPolicy: Never # by default, each renewal changes the key, and logins fail
  issuerRef:
    name: self-signed
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: pg-ca
  namespace: databases
spec:
  ca:
    secretName: pg-ca
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: pg-server
  namespace: databases
spec:
  commonName: pg-server
  secretName: pg-server
  dnsNames:
    - pg.databases.svc # the Instance's host; add that of its pooler
  issuerRef:
    name: pg-ca
