# The source of the alerts in docs/reference/monitoring.md.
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
            description: >-
              Objects are not reconciled and deletions block, but applications keep working. If the
              Pods are ready, check the ServiceMonitor's labels and the NetworkPolicy. Otherwise see
              docs/operate/troubleshooting.md#a-pod-does-not-start.
        - alert: DatabaseHooksPaused
          expr: max(hooks_paused) > 0
          for: 1h
          labels:
            severity: warning
          annotations:
            summary: The controller is paused
            description: >-
              Objects are not reconciled and deletions wait. Revocations, rotation and the
              enforcement of connection limits have stopped too. See
              docs/operate/operations.md#pause-the-controller.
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
              This has lasted 30 minutes. A failed Druid batch keeps the alert firing until it is
              fixed or deleted. See docs/operate/troubleshooting.md#why-is-an-object-not-ready.
        - alert: DatabaseObjectWarning
          # A Ready object is synced at least every twelve minutes, by any one replica.
          expr: sum by (resource) (increase(hooks_warnings_total[30m])) > 0
          for: 1h
          labels:
            severity: warning
          annotations:
            summary: At least one Ready {{ $labels.resource }} has a warning
            description: >-
              The Warning condition of the object gives the problem and the fix. The alert resolves
              up to 30 minutes after the fix. See docs/operate/troubleshooting.md#warnings.
        - alert: DatabaseRotationOverdue
          # An object with an overdue rotation is synced at least every ten minutes or so.
          expr: sum by (resource) (increase(hooks_rotation_overdue_total[15m])) > 0
          for: 1h
          labels:
            severity: warning
          annotations:
            summary: A credential rotation of a {{ $labels.resource }} is overdue
            description: >-
              Applications keep their current credentials. kubectl hooks list shows the objects and the
              cause. See docs/guides/rotation.md#if-a-rotation-is-delayed.
        - alert: DatabaseHooksNotCalled
          expr: >-
            sum(increase(hooks_duration_seconds_count{hook=~"sync|finalize"}[30m])) == 0
            and sum(increase(hooks_duration_seconds_count{hook=~"sync|finalize"}[1d])) > 0
          for: 10m
          labels:
            severity: critical
          annotations:
            summary: Metacontroller has stopped sending hook requests
            description: >-
              Requests arrived in the last 24 hours, but none in the last 30 minutes. If all objects
              were deleted, silence the alert for a day. Otherwise see
              docs/operate/troubleshooting.md#no-status-or-an-old-one.
        - alert: DatabaseHooksUnauthorized
          expr: sum by (resource) (rate(hooks_duration_seconds_count{result="Unauthorized"}[5m])) > 0
          for: 10m
          labels:
            severity: critical
          annotations:
            summary: Requests for {{ $labels.resource }} have no valid token
            description: >-
              A token rotation was run out of order, or a client other than Metacontroller calls the
              hooks. See docs/operate/credentials.md#rotate-the-hook-token.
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
              Metacontroller leaves the objects unchanged. InternalError is a bug, to be reported
              with the traceback from the log. BadRequest means a wrong webhook path, or a
              Metacontroller older than 4.17.2.
        - alert: DatabaseHooksParentUnread
          # Metacontroller retries a failing object at least every 17 minutes.
          expr: >-
            sum by (resource) (increase(hooks_duration_seconds_count{result="ParentUnread"}[20m])) > 0
          for: 25m
          labels:
            severity: critical
          annotations:
            summary: The controller cannot read {{ $labels.resource }} objects from the API server
            description: >-
              They are not reconciled, and their statuses are frozen, including Ready. See
              docs/operate/troubleshooting.md#no-status-or-an-old-one.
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
              Concurrent requests exceed MAX_IN_FLIGHT, or the limit of two for a namespace with
              slow requests. Metacontroller retries them. If no dependency is slow, add replicas.
              See docs/operate/troubleshooting.md#everything-is-slow.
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
              The p99 latency is close to REQUEST_SECONDS, because PostgreSQL, OpenBao, Druid or the
              Kubernetes API is slow. See docs/operate/troubleshooting.md#everything-is-slow.
