# Sets every field. The Secrets druid-operator-user, druid-ca and druid-client must exist in the
# namespace. druid-operator-user and druid-client need the annotation
# druid.apache.org/allowed-ingestions: druid
apiVersion: druid.apache.org/v1alpha1
kind: DruidIngestion
metadata:
  name: turnstiles
  namespace: druid
spec:
  suspend: true                       # default: false; true creates the supervisor suspended
  druidCluster: secured-cluster       # immutable once submitted
  auth:                               # default: no authentication
    type: basic-auth                  # ignored
    secretRef:
      name: druid-operator-user
      namespace: druid                # default: the namespace of the object
    usernameKey: username             # default: OperatorUserName
    passwordKey: password             # default: OperatorPassword
  tls:                                # default: plain http, unless the Service's port is https
    caSecretRef:
      name: druid-ca
      key: ca.crt                     # default
    clientCertSecretRef:
      name: druid-client              # keys tls.crt and tls.key
    insecureSkipVerify: false         # default
  ingestion:
    type: kafka                       # or its alias, Kafka; immutable once submitted
    # spec: the ingestion spec as a JSON string; ignored if nativeSpec is set
    # specFrom: {configMapKeyRef: {name: turnstiles, key: spec.json}} replaces spec and nativeSpec
    nativeSpec:
      type: kafka
      spec:
        dataSchema:
          dataSource: turnstiles
          timestampSpec: {column: at, format: millis}
          dimensionsSpec: {dimensions: [station, direction]}
          granularitySpec: {segmentGranularity: HOUR, queryGranularity: MINUTE, rollup: true}
        ioConfig:
          type: kafka
          topic: turnstiles.v2
          inputFormat: {type: json}
          consumerProperties: {bootstrap.servers: "kafka.kafka:9092"}
          taskDuration: PT30M
        tuningConfig: {type: kafka}
    compaction:                       # default: none; removed from Druid with the object
      skipOffsetFromLatest: P1D
      tuningConfig: {partitionsSpec: {type: dynamic}}
    rules:                            # default: none; kept in Druid when the object is deleted
      - {type: loadByPeriod, period: P1Y, includeFuture: true, tieredReplicants: {_default_tier: 2}}
      - {type: dropForever}
  retryPolicy:                        # applies to failed batches
    maxRetries: 0                     # default
    backoffSeconds: 60                # default; doubles each time, up to an hour
  deletionPolicy: Terminate           # default; Orphan leaves the task or supervisor running
  drift: Restore                      # default: Report
