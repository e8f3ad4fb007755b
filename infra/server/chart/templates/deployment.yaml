{{- $name := include "countersign.name" . -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "countersign.metadata" (list . $name) | nindent 2 }}
spec:
  replicas: {{ .Values.replicas }}
  # A new Pod must be in the load balancer before an old one leaves it.
  minReadySeconds: {{ .Values.shutdown.delaySeconds }}
  progressDeadlineSeconds: {{ add 600 .Values.shutdown.delaySeconds }}
  strategy:
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  selector:
    matchLabels:
      {{- include "countersign.selector" $name | nindent 6 }}
  template:
    metadata:
      {{- include "countersign.podMetadata" (list . $name "9464") | nindent 6 }}
    spec:
      serviceAccountName: {{ $name }}
      # The delay and the timeout below, and time to end a worker that hangs.
      terminationGracePeriodSeconds: {{ add .Values.shutdown.delaySeconds .Values.shutdown.timeoutSeconds 5 }}
      {{- include "countersign.podSpec" . | nindent 6 }}
      {{- with .Values.spread.topologyKeys }}
      topologySpreadConstraints:
        {{- range . }}
        - topologyKey: {{ quote . }}
          maxSkew: 1
          whenUnsatisfiable: {{ $.Values.spread.whenUnsatisfiable }}
          labelSelector:
            matchLabels:
              {{- include "countersign.selector" $name | nindent 14 }}
        {{- end }}
      {{- end }}
      containers:
        - name: countersign
          {{- include "countersign.container" (list . .Values) | nindent 10 }}
          args:
            - serve
            - --config=/etc/countersign/countersign.yaml
            - --tls-cert=/etc/countersign/tls/tls.crt
            - --tls-key=/etc/countersign/tls/tls.key
            {{- if .Values.tls.clientCaSecretName }}
            - --client-ca=/etc/countersign/client-ca/ca.crt
            {{- end }}
            - --port=8443
            - --metrics-port=9464
            # One for each core that is requested, and each GiB of the memory limit.
            - --workers={{ .Values.workers }}
            # The delay must outlast the load balancer's health checks.
            - --shutdown-delay={{ .Values.shutdown.delaySeconds }}
            - --shutdown-timeout={{ .Values.shutdown.timeoutSeconds }}
          {{- with .Values.env }}
          env:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - name: https
              containerPort: 8443
            - name: metrics
              containerPort: 9464
          startupProbe:
            httpGet: { scheme: HTTPS, port: https, path: /livez }
            periodSeconds: 2
            failureThreshold: 30
          readinessProbe:
            httpGet: { scheme: HTTPS, port: https, path: /readyz }
            periodSeconds: 5
            timeoutSeconds: 3
          livenessProbe:
            httpGet: { scheme: HTTPS, port: https, path: /livez }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          volumeMounts:
            {{- if not .Values.configInImage }}
            {{- include "countersign.configMounts" . | nindent 12 }}
            {{- end }}
            # No subPath: such a mount never sees a renewed certificate.
            - name: tls
              mountPath: /etc/countersign/tls
              readOnly: true
            {{- if .Values.tls.clientCaSecretName }}
            - name: client-ca
              mountPath: /etc/countersign/client-ca
              readOnly: true
            {{- end }}
            {{- if (.Values.vault).tokenFile }}
            {{- include "countersign.vaultMount" .Values.vault | nindent 12 }}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        {{- if not .Values.configInImage }}
        {{- include "countersign.configVolumes" . | nindent 8 }}
        {{- end }}
        - name: tls
          secret:
            secretName: {{ quote .Values.tls.secretName }}
            # 0440
            defaultMode: 288
        {{- with .Values.tls.clientCaSecretName }}
        - name: client-ca
          secret:
            secretName: {{ quote . }}
            # The Secret may also hold the CA's private key.
            items:
              - key: ca.crt
                path: ca.crt
        {{- end }}
        {{- if (.Values.vault).tokenFile }}
        {{- include "countersign.vaultVolume" .Values.vault | nindent 8 }}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
