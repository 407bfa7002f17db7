# Hadoop-based ingestion. Requires a Hadoop cluster. It is disabled by default in Druid 34 to 36 and
# was removed in 37: use native-batch or sql instead.
apiVersion: druid.apache.org/v1alpha1
kind: DruidIngestion
metadata:
  name: tide-archive
  namespace: druid
spec:
  druidCluster: tiny-cluster
  ingestion:
    type: index-hadoop
    nativeSpec:
      type: index_hadoop
      spec:
        dataSchema:
          dataSource: tide_archive
          parser:
            type: hadoopyString
            parseSpec:
              format: json
              timestampSpec: {column: measured, format: auto}
              dimensionsSpec: {dimensions: [gauge]}
          metricsSpec:
            - {type: count, name: readings}
            - {type: doubleMax, name: level_m, fieldName: level_m}
          granularitySpec:
            type: uniform
            segmentGranularity: DAY
            queryGranularity: NONE
            intervals: [2026-02-01/2026-02-02]
        ioConfig:
          type: hadoop
          inputSpec: {type: static, paths: "hdfs://archive/tides/2026-02-01.json.gz"}
        tuningConfig: {type: hadoop}
