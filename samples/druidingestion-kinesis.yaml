# A Kinesis supervisor whose ingestion spec is a JSON string. Druid needs the
# druid-kinesis-indexing-service extension and its own AWS credentials.
apiVersion: druid.apache.org/v1alpha1
kind: DruidIngestion
metadata:
  name: buoy-telemetry
  namespace: druid
spec:
  druidCluster: tiny-cluster
  ingestion:
    type: kinesis
    spec: |-
      {
        "type": "kinesis",
        "spec": {
          "dataSchema": {
            "dataSource": "buoy_telemetry",
            "timestampSpec": {"column": "t", "format": "auto"},
            "dimensionsSpec": {"dimensions": ["buoy", {"type": "double", "name": "wave_m"}]},
            "granularitySpec": {"segmentGranularity": "HOUR", "queryGranularity": "NONE"}
          },
          "ioConfig": {
            "stream": "buoy-telemetry",
            "endpoint": "kinesis.eu-north-1.amazonaws.com",
            "inputFormat": {"type": "json"},
            "useEarliestSequenceNumber": true,
            "taskCount": 1,
            "replicas": 1,
            "taskDuration": "PT1H"
          },
          "tuningConfig": {"type": "kinesis"}
        }
      }
