# Deliberately invalid, so that kubectl prints the last key as an error. apply -k would overwrite
# the CRD of Crunchy's operator, and delete -k would delete it along with all database clusters.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - postgresclusters.postgres-operator.crunchydata.com.yaml
"this CRD is not for clusters with Crunchy's operator; create it elsewhere, and do not apply it: kubectl create -f crds/init-sql/postgresclusters.postgres-operator.crunchydata.com.yaml": true
