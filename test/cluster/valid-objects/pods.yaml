apiVersion: v1
kind: Pod
metadata:
  name: containers
  labels: { app: web, example.com/tier: front }
  finalizers: [example.com/keep]
  ownerReferences: [{ apiVersion: apps/v1, kind: ReplicaSet, name: web, uid: u1, controller: true }]
spec:
  terminationGracePeriodSeconds: 30
  resourceClaims: [{ name: gpu, resourceClaimName: gpu }]
  initContainers:
    - { name: setup, image: setup:1 }
    - name: sidecar
      image: proxy:1
      restartPolicy: Always
      startupProbe: { tcpSocket: { port: 15000 } }
  containers:
    - name: web
      image: web:1
      ports: [{ name: http, containerPort: 80, hostPort: 8080, protocol: TCP }]
      env:
        - { name: A, value: a }
        - { name: B, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
        - { name: C, valueFrom: { resourceFieldRef: { resource: limits.cpu, divisor: 1m } } }
        - { name: D, valueFrom: { secretKeyRef: { name: db, key: password } } }
      envFrom: [{ prefix: E_, configMapRef: { name: settings } }]
      resources:
        requests: { cpu: 100m, memory: 64Mi, example.com/gpu: 1 }
        limits: { cpu: 1, memory: 128Mi, hugepages-2Mi: 4Mi, example.com/gpu: 1 }
        claims: [{ name: gpu, request: first }]
      resizePolicy: [{ resourceName: memory, restartPolicy: RestartContainer }]
      livenessProbe: { httpGet: { path: /, port: http, httpHeaders: [{ name: X-A, value: a }] } }
      readinessProbe: { grpc: { port: 9000 } }
      lifecycle: { postStart: { exec: { command: [a] } }, preStop: { sleep: { seconds: 5 } } }
---
apiVersion: v1
kind: Pod
metadata: { generateName: scheduling-, labels: { app: web, hash: h1 } }
spec:
  containers: [{ name: web, image: web:1 }]
  priorityClassName: stored
  runtimeClassName: stored
  nodeSelector: { disk: ssd }
  schedulingGates: [{ name: example.com/wait }]
  readinessGates: [{ conditionType: example.com/ready }]
  tolerations: [{ key: spot, operator: Equal, value: a, effect: NoExecute, tolerationSeconds: 60 }]
  affinity:
    nodeAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        nodeSelectorTerms:
          - matchExpressions: [{ key: zone, operator: In, values: [a] }]
            matchFields: [{ key: metadata.name, operator: In, values: [node] }]
      preferredDuringSchedulingIgnoredDuringExecution:
        - {
            weight: 1,
            preference: { matchExpressions: [{ key: cores, operator: Gt, values: ["4"] }] },
          }
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - topologyKey: kubernetes.io/hostname
          labelSelector: { matchLabels: { app: web } }
          matchLabelKeys: [hash]
          namespaces: [shop]
  topologySpreadConstraints:
    - maxSkew: 1
      topologyKey: zone
      whenUnsatisfiable: DoNotSchedule
      minDomains: 2
      labelSelector: { matchLabels: { app: web } }
      matchLabelKeys: [hash]
---
apiVersion: v1
kind: Pod
metadata:
  name: security
  annotations:
    container.apparmor.security.beta.kubernetes.io/web: localhost/own
    seccomp.security.alpha.kubernetes.io/pod: runtime/default
    container.seccomp.security.alpha.kubernetes.io/web: localhost/own.json
    controller.kubernetes.io/pod-deletion-cost: "5"
    scheduler.alpha.kubernetes.io/tolerations: '[{"key":"a","operator":"Exists"}]'
spec:
  os: { name: linux }
  hostUsers: false
  dnsPolicy: None
  dnsConfig:
    { nameservers: [192.0.2.1], searches: [example.com], options: [{ name: ndots, value: "2" }] }
  hostAliases: [{ ip: 192.0.2.2, hostnames: [db] }]
  resources: { requests: { cpu: 500m, memory: 128Mi }, limits: { cpu: 1, memory: 256Mi } }
  securityContext:
    runAsUser: 1000
    supplementalGroups: [2000]
    seccompProfile: { type: RuntimeDefault }
    sysctls:
      [{ name: kernel.shm_rmid_forced, value: "1" }, { name: net.core.somaxconn, value: "1" }]
  containers:
    - name: web
      image: web:1
      resources: { requests: { cpu: 100m }, limits: { cpu: 500m } }
      securityContext:
        allowPrivilegeEscalation: false
        procMount: Unmasked
        capabilities: { drop: [ALL] }
        seccompProfile: { type: Localhost, localhostProfile: own.json }
        appArmorProfile: { type: Localhost, localhostProfile: own }
---
apiVersion: v1
kind: Pod
metadata: { name: windows }
spec:
  os: { name: windows }
  hostNetwork: true
  securityContext: { windowsOptions: { hostProcess: true, runAsUserName: 'NT AUTHORITY\SYSTEM' } }
  containers: [{ name: agent, image: agent:1, ports: [{ containerPort: 80 }], securityContext: {} }]
---
apiVersion: v1
kind: PodTemplate
metadata: { name: template }
template:
  metadata: { labels: { app: web, hash: h1 } }
  spec:
    hostIPC: true
    securityContext: { sysctls: [{ name: net.core.somaxconn, value: "1" }] }
    resources: { limits: { cpu: 1, hugepages-2Mi: 4Mi } }
    containers: [{ name: web, image: web:1, resources: { limits: { cpu: 1, hugepages-2Mi: 2Mi } } }]
    affinity:
      podAffinity:
        preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 10
            podAffinityTerm:
              topologyKey: zone
              labelSelector: { matchExpressions: [{ key: app, operator: Exists }] }
              matchLabelKeys: [a]
              mismatchLabelKeys: [hash]
