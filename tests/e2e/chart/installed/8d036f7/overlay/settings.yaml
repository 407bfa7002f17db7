# docs/reference/settings.md lists all settings.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: database-hooks
  namespace: database-hooks
spec:
  template:
    spec:
      containers:
        - name: hooks
          env:
            - name: OPENBAO_ADDRESS
              value: https://openbao.openbao:8200  # your OpenBao or Vault; in HA, openbao-active
            - name: OPENBAO_CA_FILE
              value: /etc/database-hooks/ca/openbao.crt
            - name: POSTGRES_CA_FILE  # not needed if every Instance has ca-from
              value: /etc/database-hooks/ca/postgresql.crt
