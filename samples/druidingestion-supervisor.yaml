# A scheduled batch: a supervisor submits the query every night. Requires Druid 33 or later and the
# druid-multi-stage-query extension. Use the same type for any other supervisor, such as rabbit or
# autocompact.
apiVersion: druid.apache.org/v1alpha1
kind: DruidIngestion
metadata:
  name: nightly-lockers
  namespace: druid
spec:
  druidCluster: tiny-cluster
  ingestion:
    type: supervisor
    nativeSpec:
      type: scheduled_batch
      schedulerConfig: {type: unix, schedule: "15 2 * * *"}  # UTC
      dataSource: lockers
      spec:
        query: |
          REPLACE INTO "lockers" OVERWRITE ALL
          SELECT TIME_PARSE("opened") AS __time, "locker", CAST("minutes" AS BIGINT) AS "minutes"
          FROM TABLE(EXTERN(
            '{"type":"http","uris":["http://lockers.hall/export.csv"]}',
            '{"type":"csv","findColumnsFromHeader":true}'))
          EXTEND ("opened" VARCHAR, "locker" VARCHAR, "minutes" BIGINT)
          PARTITIONED BY MONTH
        context:
          maxNumTasks: 2  # a controller and one worker
