{{- /* A cluster may have the kind ServiceMonitor without the rest of the Prometheus Operator. */}}
{{- if and .Values.serviceMonitor.enabled (.Capabilities.APIVersions.Has "monitoring.coreos.com/v1/PrometheusRule") }}
{{- $name := include "countersign.name" . }}
{{- /* The Prometheus Operator gives an AlertmanagerConfig only the alerts that have its namespace as a
label. So each rule keeps that label, and absent() takes it from this matcher. */}}
{{- $own := printf "{namespace=%q}" .Release.Namespace }}
{{- /* Prometheus fills this in, and not Helm. */}}
{{- $cluster := "cluster {{ $labels.cluster }}" }}
# Each annotation "runbook" names a section of docs/guides/operations.md.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- $metadata := include "countersign.metadata" (list $ $name) | fromYaml }}
  {{- mergeOverwrite $metadata (dict "labels" .Values.serviceMonitor.labels) | toYaml | nindent 2 }}
spec:
  groups:
    - name: countersign
      rules:
        - alert: CountersignDown
          expr: absent(countersign_workers{{ $own }})
          for: 2m
          labels: { severity: critical }
          annotations:
            summary: No Countersign server is reporting, so new Pods may be blocked.
            runbook: "Getting paged: The functions are down or refuse the caller"
        - alert: CountersignCannotVerify
          expr: sum by (namespace, cluster) (rate(countersign_reviews_total{cause="inconclusive",namespace={{ quote .Release.Namespace }}}[5m])) > 0
          for: 10m
          labels: { severity: critical }
          annotations:
            summary: Requests from {{ $cluster }} are denied because no decision could be made.
            runbook: "Getting paged: Read the denial"
        - alert: CountersignCertificateExpires
          expr: countersign_tls_certificate_expiry_timestamp_seconds{{ $own }} - time() < 7 * 86400
          labels: { severity: warning }
          annotations:
            summary: The server's certificate expires within 7 days, or has expired.
            runbook: "Getting paged: The server needs attention"
        - alert: CountersignWorkersDie
          expr: increase(countersign_worker_exits_total{{ $own }}[15m]) > 2
          labels: { severity: warning }
          annotations:
            summary: The server's workers keep exiting.
            runbook: "Getting paged: The server needs attention"
{{- if .Values.controller.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- $metadata := include "countersign.metadata" (list $ (printf "%s-controller" $name)) | fromYaml }}
  {{- mergeOverwrite $metadata (dict "labels" .Values.serviceMonitor.labels) | toYaml | nindent 2 }}
spec:
  groups:
    - name: countersign-controller
      rules:
        - alert: CountersignControllerMissing
          # The ranges bridge a restart, after which the controller does not know its last success.
          expr: |-
            time() - max by (namespace, cluster) (max_over_time(countersign_controller_last_success_timestamp_seconds{{ $own }}[1d]))
            > 3 * max by (namespace, cluster) (max_over_time(countersign_controller_interval_seconds{{ $own }}[10m]))
            or absent(countersign_controller_interval_seconds{{ $own }})
          for: 15m
          labels: { severity: warning }
          annotations:
            summary: The controller is down or its runs fail, so its other alerts cannot be trusted.
            runbook: "Getting paged: The controller reports a fault"
        - alert: CountersignWebhookDrift
          expr: {{ include "countersign.inThreeRuns" (list "countersign_webhook_drift" $own) | quote }}
          labels: { severity: warning }
          annotations:
            summary: The webhooks of {{ $cluster }} keep differing from the policies.
            runbook: "Getting paged: The controller reports a fault"
        - alert: CountersignFunctionsUnhealthy
          expr: {{ include "countersign.inThreeRuns" (list "countersign_functions_unhealthy" $own) | quote }}
          labels: { severity: critical }
          annotations:
            summary: The functions of {{ $cluster }} are down, or run other policies.
            runbook: "Getting paged: The controller reports a fault"
        - alert: CountersignFindings
          expr: countersign_audit_findings{{ $own }} > 0
          labels: { severity: warning }
          annotations:
            summary: Workloads in {{ $cluster }} fail a policy, could not restart, or run under break-glass.
            runbook: "Getting paged: The audit has findings"
        - alert: CountersignBlockedImageRuns
          expr: countersign_audit_blocked{{ $own }} > 0
          labels: { severity: critical }
          annotations:
            summary: Workloads in {{ $cluster }} run a blocked digest.
            runbook: "Getting paged: A blocked image runs"
        - alert: CountersignCannotAudit
          expr: {{ include "countersign.inThreeRuns" (list "countersign_audit_unknown" $own) | quote }}
          labels: { severity: warning }
          annotations:
            summary: Workloads in {{ $cluster }} cannot be checked.
            runbook: "Getting paged: The audit has findings"
        - alert: CountersignTimeRunsOut
          expr: countersign_audit_expiring{{ $own }} > 0
          labels: { severity: warning }
          annotations:
            summary: Workloads in {{ $cluster }} will soon fail a policy, or fail it already, because a scan or another date is too old.
            runbook: "Getting paged: A scan is about to run out"
        - alert: CountersignExceptionEnds
          expr: countersign_exception_expiry_timestamp_seconds{{ $own }} - time() < 14 * 86400
          labels: { severity: warning }
          annotations:
            summary: An exception that workloads in {{ $cluster }} need expires within 14 days, or has expired.
            runbook: "Getting paged: An exception is about to end"
    - name: countersign-replacements
      rules:
        - alert: CountersignListRunsOut
          expr: countersign_replacements_expiry_timestamp_seconds{{ $own }} - time() < 11.5 * 3600
          for: 30m
          labels: { severity: warning }
          annotations:
            summary: The verified list of {{ $cluster }} is about to run out, or protects nothing.
            runbook: "Getting paged: The controller reports a fault"
        - alert: CountersignListNotReported
          # After a restart, one run that cannot read the list leaves it unreported until the next.
          expr: |-
            max by (namespace, cluster) (max_over_time(countersign_replacements_expiry_timestamp_seconds{{ $own }}[1d]))
            unless on (namespace, cluster) countersign_replacements_expiry_timestamp_seconds{{ $own }}
            unless sum by (namespace, cluster) (countersign_controller_runs_total{{ $own }}) == 1
          for: 30m
          labels: { severity: warning }
          annotations:
            summary: The verified list of {{ $cluster }} is no longer reported.
            runbook: "Getting paged: The controller reports a fault"
{{- end }}
{{- end }}
