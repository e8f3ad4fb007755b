apiVersion: v1
kind: ConfigMap
metadata:
  name: settings
  labels: { app: web }
  finalizers: [example.com/keep]
  ownerReferences:
    [{ apiVersion: apps/v1, kind: Deployment, name: web, uid: one, controller: true }]
data: { mode: fast }
binaryData: { a: aGk= }
---
apiVersion: v1
kind: Secret
metadata: { name: login }
type: kubernetes.io/basic-auth
data: { username: aGk= }
stringData: { note: hi }
---
apiVersion: v1
kind: Secret
metadata: { name: registry }
type: kubernetes.io/dockerconfigjson
stringData: { .dockerconfigjson: "{}" }
---
apiVersion: v1
kind: Namespace
metadata:
  name: shop
  labels:
    {
      pod-security.kubernetes.io/enforce: baseline,
      pod-security.kubernetes.io/enforce-version: v1.34,
    }
spec: { finalizers: [example.com/keep] }
---
apiVersion: v1
kind: ResourceQuota
metadata: { name: pods }
spec:
  hard: { pods: "10", requests.cpu: "4" }
  scopes: [Terminating]
  scopeSelector: { matchExpressions: [{ scopeName: PriorityClass, operator: In, values: [low] }] }
---
apiVersion: v1
kind: LimitRange
metadata: { name: limits }
spec:
  limits:
    - type: Container
      min: { cpu: 100m }
      defaultRequest: { cpu: "1" }
      default: { cpu: "2" }
      max: { cpu: "4" }
      maxLimitRequestRatio: { cpu: "4" }
    - { type: PersistentVolumeClaim, max: { storage: 1Ti } }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: web }
spec: { minAvailable: 50%, selector: { matchLabels: { app: web } } }
---
apiVersion: autoscaling/v1
kind: HorizontalPodAutoscaler
metadata: { name: simple }
spec: { scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: web }, maxReplicas: 5 }
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: { name: web }
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: web }
  minReplicas: 2
  maxReplicas: 5
  metrics:
    - type: Resource
      resource: { name: cpu, target: { type: Utilization, averageUtilization: 70 } }
    - type: ContainerResource
      containerResource:
        { name: cpu, container: web, target: &average { type: AverageValue, averageValue: "1" } }
    - type: Pods
      pods: { metric: { name: orders, selector: { matchLabels: { a: b } } }, target: *average }
    - type: Object
      object: { describedObject: { kind: Pod, name: a }, metric: { name: a }, target: *average }
    - type: External
      external: { metric: { name: queue }, target: { type: Value, value: "30" } }
  behavior:
    scaleDown: { policies: [{ type: Pods, value: 1, periodSeconds: 60 }] }
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: { name: low }
value: 10
---
apiVersion: node.k8s.io/v1
kind: RuntimeClass
metadata: { name: sandbox }
handler: runsc
overhead: { podFixed: { cpu: 100m } }
scheduling:
  nodeSelector: { sandbox: "true" }
  tolerations: [{ key: sandbox, operator: Equal, value: "true", effect: NoSchedule }]
---
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: { name: leader }
spec: { holderIdentity: one, leaseDurationSeconds: 15 }
