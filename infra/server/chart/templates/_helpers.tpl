{{/* The name of the server's objects. It leaves room for "-controller-metrics" in 63 characters. */}}
{{- define "countersign.name" -}}
{{- $name := ternary .Release.Name (printf "%s-countersign" .Release.Name) (contains "countersign" .Release.Name) -}}
{{- $name | trunc 44 | trimSuffix "-" -}}
{{- end -}}

{{/* Takes the root context and an object's name. */}}
{{- define "countersign.metadata" -}}
{{- $root := index . 0 -}}
name: {{ index . 1 }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  app.kubernetes.io/name: {{ index . 1 }}
  app.kubernetes.io/instance: {{ $root.Release.Name | quote }}
{{- end -}}

{{/* Takes a Deployment's name. A selector is immutable, so another label here would break upgrades. */}}
{{- define "countersign.selector" -}}
app.kubernetes.io/name: {{ . }}
{{- end -}}

{{/* The Deployments, as YAML: the name, the metrics port and the service account of each. */}}
{{- define "countersign.components" -}}
{{- $name := include "countersign.name" . -}}
- {{ dict "name" $name "isServer" true "metricsPort" 9464 "serviceAccount" .Values.serviceAccount | toJson }}
{{- if .Values.controller.enabled }}
- {{ dict "name" (printf "%s-controller" $name) "isServer" false "metricsPort" 9465 "serviceAccount" .Values.controller.serviceAccount | toJson }}
{{- end }}
{{- end -}}

{{/* The key of a file in a ConfigMap, which cannot have a slash. The hash keeps a/b apart from a_b. */}}
{{- define "countersign.fileKey" -}}
{{- $key := regexReplaceAll "[^-._a-zA-Z0-9]" . "_" -}}
{{- if ne $key . }}{{ sha256sum . | trunc 8 }}-{{ end }}{{ $key }}
{{- end -}}

{{/* The path of an entry of policies. The server reads only files with these extensions. */}}
{{- define "countersign.policyPath" -}}
{{ . }}{{ if not (regexMatch "\\.(ya?ml|json)$" .) }}.yaml{{ end }}
{{- end -}}

{{/* Takes the root context, and config or policies. Other files make another ConfigMap, so a Pod keeps those that it started with. */}}
{{- define "countersign.configMapName" -}}
{{- $root := index . 0 -}}
{{- $content := ternary (list $root.Values.config $root.Values.files) $root.Values.policies (eq (index . 1) "config") -}}
{{ include "countersign.name" $root }}-{{ index . 1 }}-{{ toJson $content | sha256sum | trunc 10 }}
{{- end -}}

{{/* Takes the root context and a ConfigMap's name, which may be too long for a label. */}}
{{- define "countersign.configMapMetadata" -}}
{{- $root := index . 0 -}}
name: {{ index . 1 }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  app.kubernetes.io/name: {{ include "countersign.name" $root }}
  app.kubernetes.io/instance: {{ $root.Release.Name | quote }}
annotations:
  # Argo CD has no lookup. With this, it deletes an old ConfigMap only once the new Pods are ready.
  argocd.argoproj.io/sync-options: PruneLast=true
{{- end -}}

{{/* Takes the root context, a Deployment's name and its metrics port. */}}
{{- define "countersign.podMetadata" -}}
{{- $root := index . 0 -}}
{{- $values := $root.Values -}}
{{- $annotations := dict -}}
{{- if not $values.serviceMonitor.enabled -}}
{{- $annotations = dict "prometheus.io/scrape" "true" "prometheus.io/port" (index . 2) -}}
{{- end -}}
{{- $annotations = mergeOverwrite $annotations $values.podAnnotations -}}
labels:
  {{- include "countersign.selector" (index . 1) | nindent 2 }}
  {{- with $values.podLabels }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- with $annotations }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{/* What the Pods of both Deployments share. */}}
{{- define "countersign.podSpec" -}}
# The Service's variables would begin with COUNTERSIGN_, like our own.
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  {{- range $key, $id := .Values.podSecurityContext }}
  {{- if $id }}
  {{ $key }}: {{ int64 $id }}
  {{- end }}
  {{- end }}
  seccompProfile:
    type: RuntimeDefault
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $key, $value := pick .Values "priorityClassName" "nodeSelector" "tolerations" "affinity" }}
{{- if $value }}
{{ dict $key $value | toYaml }}
{{- end }}
{{- end }}
{{- end -}}

{{/* Takes the root context, and the values that have the container's existingSecret and resources. */}}
{{- define "countersign.container" -}}
{{- $image := (index . 0).Values.image -}}
{{- $own := index . 1 -}}
image: "{{ $image.repository }}{{ with $image.tag }}:{{ . }}{{ end }}{{ with $image.digest }}@{{ . }}{{ end }}"
{{- with $image.pullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
{{- with $own.existingSecret }}
envFrom:
  - secretRef:
      name: {{ quote . }}
{{- end }}
resources:
  {{- toYaml $own.resources | nindent 2 }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end -}}

{{- define "countersign.configMounts" -}}
- name: config
  mountPath: /etc/countersign
  readOnly: true
- name: policies
  mountPath: /etc/countersign/policies
  readOnly: true
{{- end -}}

{{- define "countersign.configVolumes" -}}
- name: config
  configMap:
    name: {{ .Values.existingConfigMaps.config | default (include "countersign.configMapName" (list . "config")) | quote }}
    {{- if .Values.config }}
    items:
      - key: countersign.yaml
        path: countersign.yaml
      {{- range $path, $_ := .Values.files }}
      - key: {{ include "countersign.fileKey" $path | quote }}
        path: {{ quote $path }}
      {{- end }}
    {{- end }}
- name: policies
  configMap:
    name: {{ .Values.existingConfigMaps.policies | default (include "countersign.configMapName" (list . "policies")) | quote }}
    {{- with .Values.policies }}
    items:
      {{- range $entry, $_ := . }}
      {{- $path := include "countersign.policyPath" $entry }}
      - key: {{ include "countersign.fileKey" $path | quote }}
        path: {{ quote $path }}
      {{- end }}
    {{- end }}
{{- end -}}

{{/* These two take the value vault. */}}
{{- define "countersign.vaultMount" -}}
- name: vault-token
  mountPath: {{ dir .tokenFile | quote }}
  readOnly: true
{{- end -}}

{{- define "countersign.vaultVolume" -}}
- name: vault-token
  projected:
    sources:
      - serviceAccountToken:
          path: {{ base .tokenFile | quote }}
          audience: {{ quote .audience }}
          expirationSeconds: 3600
{{- end -}}

{{/*
Takes a gauge of the controller and a label matcher. Gives the PromQL for "above 0 after three runs in a row".
A gauge keeps its value until the next run, and each cluster has its own interval, so `for` cannot say that.
The second line waits until Prometheus has seen three runs. The third counts the runs since the gauge was
last 0 or absent, which is negative after a restart of the container. A day holds three of the longest intervals.
*/}}
{{- define "countersign.inThreeRuns" -}}
{{- $gauge := print (index . 0) (index . 1) -}}
{{- $byOutcome := print "countersign_controller_runs_total" (index . 1) -}}
{{- $runs := printf "sum without (outcome) (%s)" $byOutcome -}}
{{ $gauge }} > 0
and sum without (outcome) ({{ $byOutcome }} - min_over_time({{ $byOutcome }}[1d])) >= 2
unless {{ $runs }} - last_over_time(({{ $runs }} unless {{ $gauge }} > 0)[1d:1m]) > 0 < 3
{{- end -}}
