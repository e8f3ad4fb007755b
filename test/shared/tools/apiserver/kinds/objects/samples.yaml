# Valid objects that tests edit into invalid ones. Names are given by the tests.
pod:
  apiVersion: v1
  kind: Pod
  spec: &podSpec
    automountServiceAccountToken: false
    containers: [{ name: app, image: app:1 }]
fullPod:
  apiVersion: v1
  kind: Pod
  metadata:
    labels: { app: shop }
    annotations: { controller.kubernetes.io/pod-deletion-cost: "5" }
  spec:
    automountServiceAccountToken: false
    activeDeadlineSeconds: 600
    terminationGracePeriodSeconds: 20
    restartPolicy: OnFailure
    hostname: shop
    subdomain: front
    os: { name: linux }
    dnsPolicy: None
    dnsConfig: { nameservers: [192.0.2.1], options: [{ name: ndots }] }
    hostAliases: [{ ip: 192.0.2.2, hostnames: [db] }]
    imagePullSecrets: [{ name: login }]
    nodeSelector: { disk: ssd }
    readinessGates: [{ conditionType: example.com/ready }]
    schedulingGates: [{ name: example.com/queue }]
    tolerations: [{ key: gpu, operator: Equal, value: a, effect: NoExecute, tolerationSeconds: 5 }]
    topologySpreadConstraints:
      - {
          maxSkew: 1,
          topologyKey: zone,
          whenUnsatisfiable: DoNotSchedule,
          minDomains: 2,
          nodeTaintsPolicy: Honor,
          labelSelector: {},
        }
    affinity:
      nodeAffinity:
        requiredDuringSchedulingIgnoredDuringExecution:
          nodeSelectorTerms: [{ matchExpressions: [{ key: cores, operator: Gt, values: ["4"] }] }]
        preferredDuringSchedulingIgnoredDuringExecution:
          - {
              weight: 1,
              preference: { matchExpressions: [{ key: zone, operator: In, values: [a] }] },
            }
      podAntiAffinity:
        preferredDuringSchedulingIgnoredDuringExecution:
          - {
              weight: 1,
              podAffinityTerm:
                { topologyKey: zone, namespaces: [shop], labelSelector: {}, matchLabelKeys: [app] },
            }
    securityContext:
      fsGroup: 1
      fsGroupChangePolicy: Always
      supplementalGroups: [2]
      supplementalGroupsPolicy: Strict
      seccompProfile: { type: Localhost, localhostProfile: shop.json }
      sysctls: [{ name: net.core.somaxconn, value: "1" }]
    volumes:
      - { name: tmp, emptyDir: {} }
      - { name: disk, persistentVolumeClaim: { claimName: disk } }
      - { name: host, hostPath: { path: /var/log, type: Directory } }
      - {
          name: keys,
          secret: { secretName: keys, defaultMode: 256, items: [{ key: a, path: a, mode: 256 }] },
        }
      - { name: share, nfs: { server: files, path: /share } }
      - name: about
        downwardAPI:
          items:
            - { path: labels, fieldRef: { fieldPath: metadata.labels } }
            - { path: cpu, resourceFieldRef: { containerName: app, resource: limits.cpu } }
      - name: all
        projected:
          sources:
            - configMap: { name: settings, items: [{ key: a, path: a }] }
            - serviceAccountToken: { path: token, expirationSeconds: 600 }
      - name: scratch
        ephemeral:
          volumeClaimTemplate:
            spec:
              &claimSpec { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
    initContainers:
      - { name: setup, image: setup:1 }
      - { name: proxy, image: proxy:1, restartPolicy: Always, startupProbe: { grpc: { port: 90 } } }
    containers:
      - name: app
        image: app:1
        imagePullPolicy: Never
        terminationMessagePolicy: File
        ports: [{ name: http, containerPort: 80, hostPort: 8080, protocol: TCP }]
        env:
          - { name: NODE, valueFrom: { fieldRef: { apiVersion: v1, fieldPath: spec.nodeName } } }
          - { name: KEY, valueFrom: { secretKeyRef: { name: keys, key: a } } }
        envFrom: [{ prefix: SHOP_, configMapRef: { name: settings } }]
        volumeMounts:
          - {
              name: tmp,
              mountPath: /tmp,
              subPath: app,
              mountPropagation: None,
              readOnly: true,
              recursiveReadOnly: Enabled,
            }
        volumeDevices: [{ name: disk, devicePath: /dev/disk }]
        resources: { requests: { cpu: 100m }, limits: { cpu: "1" } }
        resizePolicy: [{ resourceName: cpu, restartPolicy: NotRequired }]
        lifecycle: { postStart: { exec: { command: [warm] } }, preStop: { sleep: { seconds: 5 } } }
        livenessProbe:
          { tcpSocket: { port: 80 }, successThreshold: 1, terminationGracePeriodSeconds: 1 }
        readinessProbe:
          {
            httpGet: { port: http, scheme: HTTP, httpHeaders: [{ name: Accept, value: text }] },
            periodSeconds: 1,
          }
        securityContext:
          runAsUser: 1000
          privileged: false
          allowPrivilegeEscalation: false
          capabilities: { drop: [ALL] }
          procMount: Default
          appArmorProfile: { type: Localhost, localhostProfile: shop }
deployment:
  apiVersion: apps/v1
  kind: Deployment
  spec:
    replicas: 2
    minReadySeconds: 1
    selector:
      {
        matchLabels: { app: shop },
        matchExpressions: [{ key: tier, operator: NotIn, values: [db] }],
      }
    strategy: { type: RollingUpdate, rollingUpdate: { maxSurge: 0, maxUnavailable: 50% } }
    template: &template
      metadata: { labels: { app: shop } }
      spec: *podSpec
replicaSet:
  apiVersion: apps/v1
  kind: ReplicaSet
  spec: { replicas: 1, selector: &selector { matchLabels: { app: shop } }, template: *template }
replicationController:
  apiVersion: v1
  kind: ReplicationController
  spec: { replicas: 1, selector: { app: shop }, template: *template }
daemonSet:
  apiVersion: apps/v1
  kind: DaemonSet
  spec:
    selector: *selector
    template: *template
    updateStrategy: { type: RollingUpdate, rollingUpdate: { maxSurge: 0, maxUnavailable: 1 } }
statefulSet:
  apiVersion: apps/v1
  kind: StatefulSet
  spec:
    serviceName: shop
    podManagementPolicy: Parallel
    persistentVolumeClaimRetentionPolicy: { whenScaled: Delete }
    updateStrategy: { type: RollingUpdate, rollingUpdate: { partition: 1 } }
    selector: *selector
    template: *template
    volumeClaimTemplates: [{ metadata: { name: data }, spec: *claimSpec }]
job:
  apiVersion: batch/v1
  kind: Job
  spec: &jobSpec
    completionMode: Indexed
    completions: 2
    backoffLimitPerIndex: 1
    podReplacementPolicy: Failed
    template:
      spec: { restartPolicy: Never, containers: [{ name: app, image: app:1 }] }
cronJob:
  apiVersion: batch/v1
  kind: CronJob
  spec:
    {
      schedule: "*/5 1-3 ? jan MON",
      concurrencyPolicy: Forbid,
      failedJobsHistoryLimit: 1,
      jobTemplate: { spec: *jobSpec },
    }
windowsPod:
  apiVersion: v1
  kind: Pod
  spec:
    automountServiceAccountToken: false
    hostNetwork: true
    securityContext:
      windowsOptions: { hostProcess: true, gmsaCredentialSpecName: web, gmsaCredentialSpec: "{}" }
    resourceClaims: [{ name: gpu, resourceClaimName: a }]
    containers:
      - name: app
        image: app:1
        env: [{ name: A, valueFrom: { resourceFieldRef: { resource: limits.cpu, divisor: 1m } } }]
        resources: { claims: [{ name: gpu, request: large }] }
        securityContext: { windowsOptions: { hostProcess: true, runAsUserName: corp\app } }
ruledJob:
  apiVersion: batch/v1
  kind: Job
  spec:
    completionMode: Indexed
    completions: 2
    backoffLimitPerIndex: 1
    template:
      spec: { restartPolicy: Never, containers: [{ name: app, image: app:1 }] }
    managedBy: example.com/queue
    maxFailedIndexes: 1
    podFailurePolicy:
      rules:
        - { action: FailIndex, onExitCodes: { containerName: app, operator: In, values: [1, 2] } }
        - { action: Ignore, onPodConditions: [{ type: DisruptionTarget, status: "True" }] }
    successPolicy: { rules: [{ succeededIndexes: 0-1, succeededCount: 1 }] }
podTemplate: { apiVersion: v1, kind: PodTemplate, template: *template }
configMap:
  apiVersion: v1
  kind: ConfigMap
  metadata:
    labels: { app: shop }
    finalizers: [example.com/keep]
    ownerReferences:
      [{ apiVersion: apps/v1, kind: Deployment, name: shop, uid: one, controller: true }]
  data: { mode: fast }
secret: { apiVersion: v1, kind: Secret, type: Opaque, stringData: { mode: fast } }
service:
  apiVersion: v1
  kind: Service
  spec:
    {
      selector: { app: shop },
      ports: [{ name: http, port: 80, protocol: TCP, targetPort: http, appProtocol: http }],
    }
loadBalancer:
  apiVersion: v1
  kind: Service
  spec:
    type: LoadBalancer
    ports: [{ port: 80 }]
    externalIPs: [192.0.2.1]
    externalTrafficPolicy: Local
    internalTrafficPolicy: Local
    ipFamilyPolicy: PreferDualStack
    loadBalancerSourceRanges: [192.0.2.0/24]
    sessionAffinity: ClientIP
    sessionAffinityConfig: { clientIP: { timeoutSeconds: 60 } }
    trafficDistribution: PreferClose
ingress:
  apiVersion: networking.k8s.io/v1
  kind: Ingress
  spec:
    ingressClassName: edge
    defaultBackend: { resource: { apiGroup: example.com, kind: Bucket, name: shop } }
    tls: [{ hosts: ["*.shop.example"], secretName: shop }]
    rules:
      - host: shop.example
        http:
          {
            paths:
              [
                {
                  path: /,
                  pathType: Prefix,
                  backend: { service: { name: shop, port: { number: 80 } } },
                },
              ],
          }
claim: { apiVersion: v1, kind: PersistentVolumeClaim, spec: *claimSpec }
namespace: { apiVersion: v1, kind: Namespace, spec: { finalizers: [example.com/keep] } }
serviceAccount: { apiVersion: v1, kind: ServiceAccount, secrets: [{ name: token, kind: Secret }] }
role:
  apiVersion: rbac.authorization.k8s.io/v1
  kind: Role
  rules: [{ apiGroups: [apps], resources: [deployments], verbs: [get] }]
roleBinding:
  apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRoleBinding
  roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view }
  subjects: [{ kind: ServiceAccount, name: shop, namespace: shop }]
definition:
  apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata: { name: trays.bakery.example }
  spec:
    group: bakery.example
    scope: Cluster
    names: { plural: trays, kind: Tray, shortNames: [tr] }
    versions:
      - name: v1
        served: true
        storage: true
        schema:
          openAPIV3Schema:
            type: object
            properties:
              rolls:
                {
                  type: array,
                  items: { type: string },
                  x-kubernetes-list-type: set,
                  x-kubernetes-validations: [{ rule: self.size() > 0 }],
                }
oven:
  apiVersion: bakery.example/v1
  kind: Oven
  spec:
    fuel: gas
    serial: ab-1
    replicas: 1
    heat: 200
    max-heat: 250
    humidity: 0.5
    vent: 10%
    note: hot
    built: "2020-01-01T00:00:00Z"
    modes: [bake, grill]
    racks: [{ name: top, load: 1 }]
    timers: { bread: 40m }
    power: { mains: true }
    manual: { apiVersion: v1, kind: ConfigMap, metadata: { labels: { app: shop } } }
signingRequest:
  apiVersion: certificates.k8s.io/v1
  kind: CertificateSigningRequest
  spec:
    signerName: example.com/shop
    usages: [client auth]
    request: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlHT01FSUNBUUF3RHpFTk1Bc0dBMVVFQXd3RWMyaHZjREFxTUFVR0F5dGxjQU1oQURlc2J4U2VlUjJ3VXRtVwpNUVZzVFhFdENlOVUyRzBiOW1PcjJxUllKRXNYb0FBd0JRWURLMlZ3QTBFQVFPOGx1RjVCMkp3SXFVSHVoSFg1CnZLbVZMN0RydmZVcEdPeFhQWTB1VCs5UEF0Ukp4MGUwMGpZZzRWL29PeDlieStnTUJ1M1BtNkc2ZjN0eUZVY3UKQmc9PQotLS0tLUVORCBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0K
endpoints:
  apiVersion: v1
  kind: Endpoints
  subsets: [{ addresses: [{ ip: 192.0.2.1 }], ports: [{ port: 80 }] }]
endpointSlice:
  apiVersion: discovery.k8s.io/v1
  kind: EndpointSlice
  addressType: IPv4
  endpoints: [{ addresses: [192.0.2.1] }]
ingressClass:
  { apiVersion: networking.k8s.io/v1, kind: IngressClass, spec: { controller: example.com/edge } }
volume:
  apiVersion: v1
  kind: PersistentVolume
  spec:
    accessModes: [ReadWriteOnce]
    capacity: { storage: 1Gi }
    csi: { driver: csi.example.com, volumeHandle: one }
csiDriver: { apiVersion: storage.k8s.io/v1, kind: CSIDriver, spec: { attachRequired: false } }
runtimeClass: { apiVersion: node.k8s.io/v1, kind: RuntimeClass, handler: runsc }
flowSchema:
  apiVersion: flowcontrol.apiserver.k8s.io/v1
  kind: FlowSchema
  spec: { priorityLevelConfiguration: { name: shop } }
clusterRole:
  apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRole
  aggregationRule: { clusterRoleSelectors: [{ matchLabels: { app: shop } }] }
autoscaler:
  apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  spec:
    scaleTargetRef: &scaled { apiVersion: apps/v1, kind: Deployment, name: shop }
    minReplicas: 2
    maxReplicas: 5
    metrics:
      - type: Resource
        resource: { name: cpu, target: { type: Utilization, averageUtilization: 70 } }
      - type: ContainerResource
        containerResource:
          { name: cpu, container: shop, target: &average { type: AverageValue, averageValue: 1 } }
      - type: Pods
        pods: { metric: { name: orders }, target: *average }
      - type: Object
        object: { describedObject: { kind: Pod, name: a }, metric: { name: a }, target: *average }
      - type: External
        external: { metric: { name: queue }, target: { type: Value, value: 30 } }
    behavior:
      scaleDown:
        stabilizationWindowSeconds: 60
        selectPolicy: Min
        policies: [{ type: Pods, value: 1, periodSeconds: 60 }]
oldAutoscaler:
  apiVersion: autoscaling/v1
  kind: HorizontalPodAutoscaler
  spec:
    { scaleTargetRef: *scaled, minReplicas: 1, maxReplicas: 5, targetCPUUtilizationPercentage: 70 }
disruptionBudget:
  apiVersion: policy/v1
  kind: PodDisruptionBudget
  spec:
    minAvailable: 50%
    selector: { matchLabels: { app: shop } }
    unhealthyPodEvictionPolicy: AlwaysAllow
networkPolicy:
  apiVersion: networking.k8s.io/v1
  kind: NetworkPolicy
  spec:
    podSelector: { matchLabels: { app: shop } }
    policyTypes: [Ingress, Egress]
    ingress:
      - ports: [{ protocol: TCP, port: 80, endPort: 90 }, { port: http }]
        from: [{ podSelector: {}, namespaceSelector: { matchLabels: { team: shop } } }]
    egress: [{ to: [{ ipBlock: { cidr: 192.0.2.0/24, except: [192.0.2.16/28] } }] }]
priorityClass:
  { apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, value: 10, preemptionPolicy: Never }
storageClass:
  apiVersion: storage.k8s.io/v1
  kind: StorageClass
  provisioner: example.com/disk
  parameters: { type: fast }
  reclaimPolicy: Retain
  volumeBindingMode: WaitForFirstConsumer
  allowedTopologies: [{ matchLabelExpressions: [{ key: zone, values: [a] }] }]
quota:
  apiVersion: v1
  kind: ResourceQuota
  spec:
    hard: { pods: 10, cpu: 4 }
    scopes: [Terminating]
    scopeSelector: { matchExpressions: [{ scopeName: PriorityClass, operator: In, values: [low] }] }
# Last, since once it is stored it applies to the other samples.
limitRange:
  apiVersion: v1
  kind: LimitRange
  spec:
    limits:
      - type: Container
        min: { cpu: 100m }
        defaultRequest: { cpu: 1 }
        default: { cpu: 2 }
        max: { cpu: 4 }
        maxLimitRequestRatio: { cpu: 4 }
      - { type: PersistentVolumeClaim, max: { storage: 1Ti } }
