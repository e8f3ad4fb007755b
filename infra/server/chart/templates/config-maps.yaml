{{- /* The texts are quoted, because a block at the end of a document loses its last newline. */}}
{{- $names := list }}
{{- if .Values.config }}
{{- $names = list (include "countersign.configMapName" (list . "config")) (include "countersign.configMapName" (list . "policies")) }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "countersign.configMapMetadata" (list . (index $names 0)) | nindent 2 }}
immutable: true
data:
  {{- $files := dict "countersign.yaml" .Values.config }}
  {{- range $path, $text := .Values.files }}
  {{- $_ := set $files (include "countersign.fileKey" $path) $text }}
  {{- end }}
  {{- range $key, $text := $files }}
  {{ quote $key }}: {{ quote $text }}
  {{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "countersign.configMapMetadata" (list . (index $names 1)) | nindent 2 }}
immutable: true
data:
  {{- $policies := dict }}
  {{- range $key, $text := .Values.policies }}
  {{- $file := include "countersign.policyPath" $key | include "countersign.fileKey" }}
  {{- if hasKey $policies $file }}
  {{- fail (printf "two entries of policies are the file %s: rename one" $file) }}
  {{- end }}
  {{- $_ := set $policies $file $text }}
  {{- end }}
  {{- range $key, $text := $policies }}
  {{ quote $key }}: {{ quote $text }}
  {{- end }}
{{- end }}
{{- /* Helm deletes what a release no longer has, before the new Pods are ready. So the ConfigMaps of
Pods that still run stay in the release until the next upgrade. Without a cluster, lookup finds nothing. */}}
{{- if .Release.IsUpgrade }}
{{- range (lookup "apps/v1" "ReplicaSet" .Release.Namespace "").items }}
{{- range and .spec.replicas .spec.template.spec.volumes | default list }}
{{- if and .configMap (has .name (list "config" "policies")) (not (has .configMap.name $names)) }}
{{- $names = append $names .configMap.name }}
{{- $stored := lookup "v1" "ConfigMap" $.Release.Namespace .configMap.name }}
{{- if eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $stored) $.Release.Name }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "countersign.configMapMetadata" (list $ .configMap.name) | nindent 2 }}
{{- range $field, $value := pick $stored "immutable" "data" }}
{{ $field }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
