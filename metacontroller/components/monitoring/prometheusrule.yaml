# Each alert has an entry in docs/runbook.md.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: database-hooks
  namespace: database-hooks
  labels:
    app.kubernetes.io/name: database-hooks
spec:
  groups:
    - name: database-hooks
      rules:
        - alert: DatabaseHooksDown
          expr: absent(hooks_build_info)
          for: 5m
          labels:
            severity: critical
          annotations:
            summary: No database-hooks Pod is being scraped
            description: While the controller is down, objects are not reconciled and deletions block.
        - alert: DatabaseObjectNotReady
          # Prefers hooks_object_info, which requires metacontroller/kube-state-metrics.yaml. The
          # fallback counts responses: an object that is not Ready is synced about every five
          # minutes.
          expr: >-
            count by (resource, reason) (hooks_object_info{ready="False"})
            or sum by (resource, reason) (increase(hooks_unready_total[15m])) > 0
            unless on (resource) hooks_object_info
          for: 30m
          labels:
            severity: warning
          annotations:
            summary: "At least one {{ $labels.resource }} is not Ready: {{ $labels.reason }}"
            description: >-
              This has lasted 30 minutes. Run kubectl get KIND -A -o wide to see objects and reasons.
        - alert: DatabaseObjectWarning
          # A Ready object is synced at least every twelve minutes, by any one replica.
          expr: sum by (resource) (increase(hooks_warnings_total[30m])) > 0
          for: 1h
          labels:
            severity: warning
          annotations:
            summary: At least one Ready {{ $labels.resource }} has a warning
            description: The Warning condition of the object gives the problem and the fix.
        - alert: DatabaseRotationOverdue
          # An object with an overdue rotation is synced at least every ten minutes or so.
          expr: sum by (resource) (increase(hooks_rotation_overdue_total[15m])) > 0
          for: 1h
          labels:
            severity: warning
          annotations:
            summary: A credential rotation of a {{ $labels.resource }} is overdue
            description: The CredentialRotated condition of the object gives the cause.
        - alert: DatabaseHooksNotCalled
          expr: >-
            sum(increase(hooks_duration_seconds_count{hook=~"sync|finalize"}[30m])) == 0
            and sum(increase(hooks_duration_seconds_count{hook=~"sync|finalize"}[1d])) > 0
          for: 10m
          labels:
            severity: critical
          annotations:
            summary: Metacontroller has stopped sending hook requests
            description: Requests arrived in the last 24 hours, but none in the last 30 minutes.
        - alert: DatabaseHooksUnauthorized
          expr: sum by (resource) (rate(hooks_duration_seconds_count{result="Unauthorized"}[5m])) > 0
          for: 10m
          labels:
            severity: critical
          annotations:
            summary: Requests for {{ $labels.resource }} have no valid token
            description: The token that Metacontroller sends does not match the controller's.
        - alert: DatabaseHooksFailing
          expr: >-
            sum by (resource, hook, result)
            (rate(hooks_duration_seconds_count{result=~"InternalError|BadRequest"}[10m])) > 0
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.resource }}/{{ $labels.hook }} returns {{ $labels.result }}"
            description: >-
              This indicates a bug or a wrong webhook path. Metacontroller applies no changes for a
              failed request.
        - alert: DatabaseHooksParentUnread
          # Metacontroller retries a failing object at least every 17 minutes.
          expr: >-
            sum by (resource) (increase(hooks_duration_seconds_count{result="ParentUnread"}[20m])) > 0
          for: 25m
          labels:
            severity: critical
          annotations:
            summary: The controller cannot read {{ $labels.resource }} objects from the API server
            description: They are not reconciled, and their statuses are frozen, including Ready.
        - alert: DatabaseHooksWritesFailing
          expr: >-
            sum by (resource, operation, outcome) (rate(hooks_effects_total{outcome!="ok"}[15m])) > 0
          for: 30m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.operation }} is failing for {{ $labels.resource }}"
            description: The error is {{ $labels.outcome }}. See the conditions of the affected objects.
        - alert: DatabaseHooksOverloaded
          expr: >-
            sum by (resource, hook)
            (rate(hooks_duration_seconds_count{result="TooManyRequests"}[5m])) > 0
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: Requests to {{ $labels.resource }}/{{ $labels.hook }} are rejected with 429
            description: >-
              Concurrent requests exceed MAX_IN_FLIGHT, or the limit of two for a namespace with slow
              requests. Metacontroller retries them.
        - alert: DatabaseHooksSlow
          expr: >-
            histogram_quantile(0.99,
            sum by (le, resource, hook) (rate(hooks_duration_seconds_bucket[10m]))) > 15
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.resource }}/{{ $labels.hook }} takes more than 15 s"
            description: >-
              The p99 latency is close to REQUEST_SECONDS, which indicates a slow backend server.
