{{- if and .Values.serviceMonitor.enabled (.Values.serviceMonitor.dashboard).enabled }}
{{- $name := include "countersign.name" . }}
{{- $namespace := .Release.Namespace }}
{{- $dashboard := .Files.Get "dashboard.json" | mustFromJson }}
{{- /* Grafana collects the dashboards of all namespaces, so each release needs a file name, an ID and a title of its own. */}}
{{- $uid := printf "countersign-%s" (printf "%s/%s" $namespace $name | sha256sum | trunc 10) }}
{{- $_ := set $dashboard "uid" $uid }}
{{- $_ := set $dashboard "title" (printf "Countersign (%s/%s)" $namespace $name) }}
{{- /* The namespace is fixed, so that the servers of another release cannot hide an outage of this one. */}}
{{- $variables := list }}
{{- range $dashboard.templating.list }}
{{- $fixed := dict "name" .name "type" "constant" "query" $namespace "hide" 2 }}
{{- $variables = append $variables (ternary $fixed . (eq .name "namespace")) }}
{{- end }}
{{- $_ := set $dashboard.templating "list" $variables }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- $metadata := include "countersign.metadata" (list . (printf "%s-dashboard" $name)) | fromYaml }}
  {{- mergeOverwrite $metadata (pick .Values.serviceMonitor.dashboard "labels" "annotations") | toYaml | nindent 2 }}
data:
  {{ $uid }}.json: {{ toJson $dashboard | quote }}
{{- end }}
