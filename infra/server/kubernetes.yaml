# Countersign in a management cluster, for other clusters to call. Set the image to the one that you
# built from the Containerfile, and create two Secrets: countersign-tls with the certificate, and
# countersign with the variables that the config names. The steps are in docs/guides/server.md#without-helm.
# `npm run generate:manifests` renders this file from the chart.
apiVersion: v1
kind: Namespace
metadata:
  name: "countersign"
  labels:
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/warn: restricted
    # If this cluster calls Countersign too, these Pods must be able to start while it is down.
    countersign.dev/break-glass: "true"
  annotations:
    # It holds your Secrets.
    helm.sh/resource-policy: keep
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: countersign
  namespace: "countersign"
  labels:
    app.kubernetes.io/name: countersign
    app.kubernetes.io/instance: "countersign"
spec:
  maxUnavailable: 1
  # A Pod that cannot start must not hold up a drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: countersign
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: countersign
  namespace: "countersign"
  labels:
    app.kubernetes.io/name: countersign
    app.kubernetes.io/instance: "countersign"
automountServiceAccountToken: false
---
apiVersion: v1
kind: Service
metadata:
  name: countersign
  namespace: "countersign"
  labels:
    app.kubernetes.io/name: countersign
    app.kubernetes.io/instance: "countersign"
spec:
  # Other clusters' API servers must reach it. On AWS, ask for a Network Load Balancer with the
  # annotation service.beta.kubernetes.io/aws-load-balancer-type.
  type: LoadBalancer
  # Local keeps the caller's address, which clusters[].cidrs is compared with.
  externalTrafficPolicy: Local
  selector:
    app.kubernetes.io/name: countersign
  ports:
    - name: https
      port: 443
      targetPort: https
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: countersign
  namespace: "countersign"
  labels:
    app.kubernetes.io/name: countersign
    app.kubernetes.io/instance: "countersign"
spec:
  replicas: 2
  # A new Pod must be in the load balancer before an old one leaves it.
  minReadySeconds: 30
  progressDeadlineSeconds: 630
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
        prometheus.io/port: "9464"
        prometheus.io/scrape: "true"
    spec:
      serviceAccountName: countersign
      # The delay and the timeout below, and time to end a worker that hangs.
      terminationGracePeriodSeconds: 70
      # The Service's variables would begin with COUNTERSIGN_, like our own.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 1000
        runAsGroup: 1000
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - topologyKey: "kubernetes.io/hostname"
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: countersign
        - topologyKey: "topology.kubernetes.io/zone"
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: countersign
      containers:
        - name: countersign
          image: "registry.example.com/countersign:1"
          envFrom:
            - secretRef:
                name: "countersign"
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: "1"
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          args:
            - serve
            - --config=/etc/countersign/countersign.yaml
            - --tls-cert=/etc/countersign/tls/tls.crt
            - --tls-key=/etc/countersign/tls/tls.key
            - --port=8443
            - --metrics-port=9464
            # One for each core that is requested, and each GiB of the memory limit.
            - --workers=1
            # The delay must outlast the load balancer's health checks.
            - --shutdown-delay=30
            - --shutdown-timeout=35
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
            # No subPath: such a mount never sees a renewed certificate.
            - name: tls
              mountPath: /etc/countersign/tls
              readOnly: true
      volumes:
        - name: tls
          secret:
            secretName: "countersign-tls"
            # 0440
            defaultMode: 288
