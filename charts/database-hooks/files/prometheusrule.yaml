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
          expr: max without (problem) (hooks:problem_alerts:count{problem="NotReady"})
          labels:
            severity: warning
          annotations:
            summary: >-
              {{ if $labels.name }}The {{ $labels.resource }}
              {{ with $labels.namespace }}{{ . }}/{{ end }}{{ $labels.name }} is
              {{- else if gt $value 1.0 }}{{ $value }} {{ $labels.resource }}s are
              {{- else }}At least one {{ $labels.resource }} is{{ end }} not Ready: {{ $labels.reason }}
            description: >-
              Run `kubectl hooks why {{ if $labels.name }}
              {{- if eq $labels.resource "ingestion" }}druidin{{ else }}pg{{ $labels.resource }}{{ end -}}
              /{{ $labels.name }}{{ with $labels.namespace }} -n {{ . }}{{ end }}{{ else }}-A{{ end }}`.
              This has lasted 30 minutes. A failed Druid batch keeps the alert firing until it is
              fixed or deleted. See docs/operate/troubleshooting.md#why-is-an-object-not-ready.
        - alert: DatabaseObjectWarning
          expr: max without (problem) (hooks:problem_alerts:count{problem="Warning"})
          labels:
            severity: warning
          annotations:
            summary: >-
              {{ if $labels.name }}The {{ $labels.resource }}
              {{ with $labels.namespace }}{{ . }}/{{ end }}{{ $labels.name }} has
              {{- else if gt $value 1.0 }}{{ $value }} {{ $labels.resource }}s have
              {{- else }}At least one Ready {{ $labels.resource }} has{{ end }} a warning
            description: >-
              Run `kubectl hooks why {{ if $labels.name }}
              {{- if eq $labels.resource "ingestion" }}druidin{{ else }}pg{{ $labels.resource }}{{ end -}}
              /{{ $labels.name }}{{ with $labels.namespace }} -n {{ . }}{{ end }}{{ else }}-A{{ end }}`.
              This has lasted an hour. The Warning condition gives the problem and the fix. See
              docs/operate/troubleshooting.md#warnings.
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
          # Requests are expected if objects exist. For a resource that kube-state-metrics does not
          # report, earlier requests are the only evidence of objects. A Pod that was never called
          # has no series of requests, so the rule cannot compare them with 0.
          expr: |-
            group(
              hooks:objects:count
              or (
                increase(hooks_duration_seconds_count{hook=~"sync|finalize"}[1d]) > 0
                unless on (resource) last_over_time(hooks:objects:count[1d])
              )
            )
            and on () hooks_build_info
            unless on () increase(hooks_duration_seconds_count{hook=~"sync|finalize"}[30m]) > 0
            unless on () hooks_paused > 0
          for: 10m
          labels:
            severity: critical
          annotations:
            summary: Metacontroller is not sending hook requests
            description: >-
              No request arrived in the last 30 minutes, so statuses are frozen, including Ready.
              Run `kubectl hooks check`, and see
              docs/operate/troubleshooting.md#no-status-or-an-old-one. If all objects were deleted
              and kube-state-metrics did not report them, silence the alert for a day.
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
        - alert: DatabaseObjectStuck
          expr: max without (problem) (hooks:problem_alerts:count{problem="Unknown"})
          labels:
            severity: warning
          annotations:
            summary: >-
              {{ if $labels.name }}The {{ $labels.resource }}
              {{ with $labels.namespace }}{{ . }}/{{ end }}{{ $labels.name }} has
              {{- else if gt $value 1.0 }}{{ $value }} {{ $labels.resource }}s have
              {{- else }}At least one {{ $labels.resource }} has{{ end }} no status, or Ready is Unknown
            description: >-
              Run `kubectl hooks why {{ if $labels.name }}
              {{- if eq $labels.resource "ingestion" }}druidin{{ else }}pg{{ $labels.resource }}{{ end -}}
              /{{ $labels.name }}{{ with $labels.namespace }} -n {{ . }}{{ end }}{{ else }}-A{{ end }}`.
              This has lasted an hour. See docs/operate/troubleshooting.md#no-status-or-an-old-one
              and docs/operate/troubleshooting.md#reconciling.
    # The input of the alerts about objects, and of the dashboard. Each rule reads those above it.
    - name: database-hooks-objects
      rules:
        # One series per object, however many replicas of kube-state-metrics report it. Prometheus
        # gives an Instance the namespace of kube-state-metrics. Without honorLabels, it does so for
        # every object, and moves the object's own namespace to exported_namespace.
        - record: hooks:object:info
          expr: |-
            group by (resource, name, ready, reason, warning) (hooks_object_info{resource="instance"})
            or group by (resource, namespace, name, ready, reason, warning) (
              label_replace(
                hooks_object_info{resource!="instance"}, "namespace", "$1", "exported_namespace", "(.+)"
              )
            )
        - record: hooks:objects:count
          expr: count by (resource) (hooks:object:info)
        # For a resource that kube-state-metrics does not report, the controller's responses yield a
        # problem without a name. An object is synced at least every five minutes if it is not
        # Ready, and every twelve if it is.
        - record: hooks:problem:info
          labels:
            problem: NotReady
          expr: |-
            group by (resource, namespace, name, reason) (hooks:object:info{ready="False"})
            or (
              group by (resource, reason) (increase(hooks_unready_total[15m]) > 0)
              unless on (resource) hooks:objects:count
            )
        - record: hooks:problem:info
          labels:
            problem: Warning
          expr: |-
            group by (resource, namespace, name) (hooks:object:info{warning="True", ready!="False"})
            or (
              group by (resource) (increase(hooks_warnings_total[30m]) > 0)
              unless on (resource) hooks:objects:count
            )
        - record: hooks:problem:info
          labels:
            problem: Unknown
          expr: |-
            group by (resource, namespace, name) (
              hooks:object:info{ready!~"True|False", reason!~"TaskRunning|Suspended"}
            )
            unless on () hooks_paused > 0
        - record: hooks:problems:count
          expr: count by (problem, resource, reason) (hooks:problem:info)
        # When each problem began: the previous value, or else now. The alerts use this instead of
        # `for`, which would start again, with nothing firing, whenever a count crosses ten.
        - record: hooks:problem_start:seconds
          expr: (hooks:problem_start:seconds and hooks:problem:info) or hooks:problem:info * time()
        # The problems that have lasted long enough for an alert.
        - record: hooks:lasting_problem:info
          expr: |-
            hooks:problem:info and (
              hooks:problem_start:seconds{problem="NotReady"} == hooks:problem_start:seconds offset 30m
              or hooks:problem_start:seconds == hooks:problem_start:seconds offset 1h
            )
        # A summary outlasts the peak, or the last ten objects to recover would each send an alert.
        - record: hooks:problem_summaries:count
          expr: |-
            hooks:problems:count
            and max_over_time(hooks:problems:count[15m]) > 10
            and on (problem, resource, reason) hooks:lasting_problem:info
        # One series per alert: the summaries, and the problems that no summary covers.
        - record: hooks:problem_alerts:count
          expr: hooks:problem_summaries:count or on (problem, resource, reason) hooks:lasting_problem:info
