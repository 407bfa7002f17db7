# A minimal batch that replaces one day with inline data. The object is Ready once the task has
# succeeded. Requires the namespace druid, with a Router Service that has the labels
# druid_cr=tiny-cluster and component=router.
apiVersion: druid.apache.org/v1alpha1
kind: DruidIngestion
metadata:
  name: ferry-boardings
  namespace: druid
spec:
  druidCluster: tiny-cluster  # value of the label druid_cr; immutable once submitted
  ingestion:
    type: native-batch
    nativeSpec:
      type: index_parallel
      spec:
        dataSchema:
          dataSource: ferry_boardings
          timestampSpec: {column: boarded, format: iso}
          dimensionsSpec:
            dimensions: [pier, line, {type: long, name: passengers}]
          granularitySpec:
            segmentGranularity: DAY
            queryGranularity: NONE
            rollup: false
            intervals: [2026-04-02/2026-04-03]
        ioConfig:
          type: index_parallel
          inputSource:
            type: inline
            data: |
              {"boarded":"2026-04-02T05:50:00Z","pier":"North","line":"7","passengers":112}
              {"boarded":"2026-04-02T06:20:00Z","pier":"South","line":"7","passengers":86}
              {"boarded":"2026-04-02T06:50:00Z","pier":"North","line":"9","passengers":31}
          inputFormat: {type: json}
          appendToExisting: false
        tuningConfig:
          type: index_parallel
          partitionsSpec: {type: dynamic}
