# SQL-based ingestion. Requires the druid-multi-stage-query extension.
apiVersion: druid.apache.org/v1alpha1
kind: DruidIngestion
metadata:
  name: ferry-delays
  namespace: druid
spec:
  druidCluster: tiny-cluster
  ingestion:
    type: sql
    nativeSpec:
      query: |
        REPLACE INTO "ferry_delays" OVERWRITE ALL
        SELECT TIME_PARSE("due") AS __time, "line", CAST("minutes" AS BIGINT) AS "minutes"
        FROM TABLE(EXTERN(
          '{"type":"inline","data":"due,line,minutes\n2026-04-02T05:50:00Z,7,4\n2026-04-02T06:20:00Z,7,0"}',
          '{"type":"csv","findColumnsFromHeader":true}'))
        EXTEND ("due" VARCHAR, "line" VARCHAR, "minutes" BIGINT)
        PARTITIONED BY DAY
      context:
        maxNumTasks: 2  # a controller and one worker
