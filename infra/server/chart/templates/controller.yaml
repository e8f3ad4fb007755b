{{- if .Values.controller.enabled }}
{{- $name := printf "%s-controller" (include "countersign.name" .) }}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "countersign.metadata" (list . $name) | nindent 2 }}
spec:
  # Two controllers with different policies would overwrite each other's webhooks.
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels:
      {{- include "countersign.selector" $name | nindent 6 }}
  template:
    metadata:
      {{- include "countersign.podMetadata" (list . $name "9465") | nindent 6 }}
    spec:
      serviceAccountName: {{ $name }}
      {{- include "countersign.podSpec" . | nindent 6 }}
      containers:
        - name: controller
          {{- include "countersign.container" (list . .Values.controller) | nindent 10 }}
          args:
            - controller
            - --config=/etc/countersign/countersign.yaml
            - --metrics-host=$(POD_IP)
            - --metrics-port=9465
          env:
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            {{- with .Values.controller.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - name: metrics
              containerPort: 9465
          readinessProbe:
            httpGet: { port: metrics, path: /metrics }
            periodSeconds: 10
            timeoutSeconds: 5
          {{- if or (not .Values.configInImage) (.Values.vault).tokenFile .Values.controller.extraVolumes }}
          volumeMounts:
            {{- if not .Values.configInImage }}
            {{- include "countersign.configMounts" . | nindent 12 }}
            {{- end }}
            {{- if (.Values.vault).tokenFile }}
            {{- include "countersign.vaultMount" .Values.vault | nindent 12 }}
            {{- end }}
            {{- with .Values.controller.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        {{- if not .Values.configInImage }}
        {{- include "countersign.configVolumes" . | nindent 8 }}
        {{- end }}
        {{- if (.Values.vault).tokenFile }}
        {{- include "countersign.vaultVolume" .Values.vault | nindent 8 }}
        {{- end }}
        {{- with .Values.controller.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
          {{- end }}
{{- end }}
