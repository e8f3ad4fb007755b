# Countersign in a management cluster, for other clusters to call. Set the image to the one that you
# built from the Containerfile, and create two Secrets: countersign-tls with the certificate, and
# countersign with the variables that the config names. The steps are in docs/guides/deploying.md#your-own-server.
apiVersion: v1
kind: Namespace
metadata:
  name: countersign
  labels:
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/warn: restricted
    # If this cluster calls Countersign too, these Pods must be able to start while it is down.
    countersign.dev/break-glass: "true"
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: countersign
  namespace: countersign
automountServiceAccountToken: false
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: countersign
  namespace: countersign
  labels:
    app.kubernetes.io/name: countersign
spec:
  replicas: 2
  strategy:
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: countersign
  template:
    metadata:
      labels:
        app.kubernetes.io/name: countersign
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "9464"
    spec:
      serviceAccountName: countersign
      # The Service's variables would begin with COUNTERSIGN_, like our own.
      enableServiceLinks: false
      # The server takes 42 seconds at most to stop.
      terminationGracePeriodSeconds: 45
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: countersign
      containers:
        - name: countersign
          image: registry.example.com/countersign:1
          args:
            - serve
            - --config=/etc/countersign/countersign.yaml
            - --tls-cert=/etc/countersign/tls/tls.crt
            - --tls-key=/etc/countersign/tls/tls.key
            - --port=8443
            - --metrics-port=9464
            # One for each core that is requested below, and each GiB of the memory limit.
            - --workers=1
          envFrom:
            - secretRef:
                name: countersign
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
          # No limit on CPU: throttling would delay admission.
          resources:
            requests: { cpu: "1", memory: 256Mi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            # No subPath: such a mount never sees a renewed certificate.
            - name: tls
              mountPath: /etc/countersign/tls
              readOnly: true
      volumes:
        - name: tls
          secret:
            secretName: countersign-tls
            # 0440
            defaultMode: 288
---
apiVersion: v1
kind: Service
metadata:
  name: countersign
  namespace: countersign
  labels:
    app.kubernetes.io/name: countersign
spec:
  # Other clusters' API servers must reach it. Add your provider's annotation for an internal one.
  type: LoadBalancer
  # Keeps the caller's address, which clusters[].cidrs is compared with.
  externalTrafficPolicy: Local
  selector:
    app.kubernetes.io/name: countersign
  ports:
    - name: https
      port: 443
      targetPort: https
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: countersign
  namespace: countersign
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: countersign
