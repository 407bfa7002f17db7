# A Kafka supervisor, named after its datasource. The object is Ready while Druid reports the
# supervisor as healthy. Requires the druid-kafka-indexing-service extension.
apiVersion: druid.apache.org/v1alpha1
kind: DruidIngestion
metadata:
  name: gate-events
  namespace: druid
spec:
  druidCluster: tiny-cluster
  ingestion:
    type: kafka
    nativeSpec:
      type: kafka
      spec:
        dataSchema:
          dataSource: gate_events
          timestampSpec: {column: at, format: millis}
          dimensionsSpec:
            dimensions: [gate, ticket, {type: double, name: fare}]
          granularitySpec: {segmentGranularity: HOUR, queryGranularity: NONE, rollup: false}
        ioConfig:
          type: kafka
          topic: gates.events.v1
          inputFormat: {type: json}
          consumerProperties: {bootstrap.servers: "kafka.kafka:9092"}
          taskCount: 1
          replicas: 1
          taskDuration: PT10M
          useEarliestOffset: true
        tuningConfig: {type: kafka}
