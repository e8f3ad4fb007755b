a Pod starts Pending, whatever status it claims:
  of: pod
  with: { status.phase: Running }
  has: { status: { phase: Pending, qosClass: BestEffort }, metadata.generation: 1 }
equal requests and limits make a Pod Guaranteed:
  of: pod
  with: { spec.containers.0.resources.limits: { cpu: 1, memory: 1Gi } }
  has: { status.qosClass: Guaranteed }
an init container without limits makes it Burstable:
  of: pod
  with:
    spec.containers.0.resources.limits: { cpu: 1, memory: 1Gi }
    spec.initContainers: [{ name: a, image: a }]
  has: { status.qosClass: Burstable }
the resources of the Pod itself decide its class:
  of: pod
  with: { spec.resources.limits: { cpu: 1, memory: 1Gi } }
  has: { status.qosClass: Guaranteed }
a gated Pod says why it is not scheduled:
  of: fullPod
  has: { status.conditions.0.reason: SchedulingGated }
matchLabelKeys become part of the selector:
  of: fullPod
  with: { spec.topologySpreadConstraints.0.matchLabelKeys: [app, absent] }
  has:
    spec.topologySpreadConstraints.0.labelSelector.matchExpressions:
      [{ key: app, operator: In, values: [shop] }]
an AppArmor annotation becomes a field:
  of: pod
  with:
    metadata.annotations: { container.apparmor.security.beta.kubernetes.io/app: unconfined }
  has: { spec.containers.0.securityContext.appArmorProfile.type: Unconfined }
  warns: [deprecated since v1.30]
annotations for AppArmor and seccomp each get a warning:
  of: pod
  with:
    metadata.annotations:
      container.apparmor.security.beta.kubernetes.io/app: unconfined
      container.seccomp.security.alpha.kubernetes.io/app: unconfined
      seccomp.security.alpha.kubernetes.io/pod: unconfined
  warns: [deprecated since v1.30, io/pod, io/app]
fields of disabled features are dropped:
  of: pod
  with:
    spec.hostnameOverride: a
    spec.containers.0.lifecycle.stopSignal: SIGINT
    spec.containers.0.restartPolicyRules: [{ action: Restart }]
  has:
    spec.hostnameOverride: null
    spec.containers.0.lifecycle: null
    spec.containers.0.restartPolicyRules: null
an image volume goes with its mounts:
  of: deployment
  with:
    spec.template.spec.volumes: [{ name: a, image: { reference: a } }]
    spec.template.spec.containers.0.volumeMounts: [{ name: a, mountPath: /a }]
  has: { spec.template.spec.volumes: null, spec.template.spec.containers.0.volumeMounts: null }
a StatefulSet loses maxUnavailable:
  of: statefulSet
  with: { spec.updateStrategy.rollingUpdate.maxUnavailable: 2 }
  has: { spec.updateStrategy.rollingUpdate: { partition: 1 } }
a Job labels its template:
  of: job
  with: { metadata.name: import }
  has: { spec.template.metadata.labels.job-name: import }
a Job without labels shares those of its template:
  of: job
  with: { metadata.name: import, spec.template.metadata.labels.app: shop }
  has: { metadata.labels.job-name: import }
a Job with labels keeps them as they are:
  of: job
  with: { metadata.labels.app: shop, spec.template.metadata.labels.app: shop }
  has: { metadata.labels: { app: shop } }
a manual selector is left alone:
  of: job
  with:
    spec.manualSelector: true
    spec.selector.matchLabels.app: shop
    spec.template.metadata.labels.app: shop
  has: { spec.selector.matchLabels: { app: shop } }
a Namespace gets its finalizer:
  of: namespace
  with: { metadata: { generateName: drawn- } }
  has: { spec.finalizers: [example.com/keep, kubernetes], status.phase: Active }
an update keeps the finalizers of a Namespace:
  of: namespace
  update: { spec.finalizers: [] }
  has: { spec.finalizers.1: kubernetes }
finalize removes the finalizers of a Namespace:
  of: namespace
  update: { spec.finalizers: [] }
  via: finalize
  has: { spec: {} }
a Service gets an address:
  of: service
  has:
    spec.clusterIPs: [10.0.0.10]
    spec.ipFamilies: [IPv4]
    spec.ipFamilyPolicy: SingleStack
a headless Service without a selector has both families:
  of: service
  with: { spec: { clusterIP: None } }
  has: { spec.ipFamilies: [IPv4, IPv6] }
a load balancer gets node ports:
  of: loadBalancer
  has: { spec.ports.0.nodePort: 30617, spec.healthCheckNodePort: 30618 }
an update keeps a node port that it leaves out:
  of: service
  with: { spec.type: NodePort, spec.ports.0.nodePort: 30007 }
  update: { spec.ports.0.nodePort: null, spec.clusterIP: null, spec.clusterIPs: null }
  has: { spec.ports.0.nodePort: 30007 }
a Service sheds what its new type does not need:
  of: loadBalancer
  update:
    spec.type: ExternalName
    spec.externalName: shop.example.
    spec.externalIPs: null
    spec.loadBalancerSourceRanges: null
  has: { spec.clusterIP: null, spec.ports.0.nodePort: null, spec.healthCheckNodePort: null }
a claim mirrors its data source:
  of: claim
  with: { spec.dataSource: { kind: PersistentVolumeClaim, name: a } }
  has: { spec.dataSourceRef.name: a }
a data source of an unknown kind is dropped:
  of: claim
  with: { spec.dataSource: { kind: Pod, name: a } }
  has: { spec.dataSource: null }
a data source in another namespace is dropped:
  of: claim
  with: { spec.dataSourceRef: { kind: PersistentVolumeClaim, name: a, namespace: b } }
  has: { spec.dataSourceRef: null }
a ServiceAccount keeps only the names of secrets:
  of: serviceAccount
  has: { secrets: [{ name: token }] }
a signing request belongs to its sender:
  of: signingRequest
  with: { spec.username: someone, spec.extra.a: [b] }
  has: { spec.username: admin, spec.extra: null }
approval writes only conditions:
  of: signingRequest
  update: { spec.usages: [any], status.conditions: [{ type: Approved, status: "True" }] }
  via: approval
  has: { spec.usages: [client auth], status.conditions.0.type: Approved }
a CRD records its storage version:
  of: definition
  has: { status.storedVersions: [v1] }
a new spec is a new generation, with the old status:
  of: deployment
  update: { spec.replicas: 3, status.replicas: 3 }
  has: { metadata.generation: 2, status: {} }
a new label is no new generation:
  of: deployment
  update: { metadata.labels.a: b }
  has: { metadata.generation: 1 }
a Deployment counts its annotations:
  of: deployment
  update: { metadata.annotations.a: b }
  has: { metadata.generation: 2 }
a DaemonSet counts its templates:
  of: daemonSet
  update: { spec.template.spec.containers.0.image: app:2 }
  has: { metadata.annotations: { deprecated.daemonset.template.generation: "2" } }
a status update leaves the spec and a Deployment's labels:
  of: deployment
  update: { spec.replicas: 3, status.replicas: 3, metadata.labels.a: b }
  via: status
  has: { spec.replicas: 2, status.replicas: 3, metadata.labels: null }
the status of a Pod keeps its class and may bring labels:
  of: pod
  update: { status: { phase: Running }, metadata.labels.a: b }
  via: status
  has: { status.qosClass: BestEffort, metadata.labels.a: b }
a Scale takes only replicas:
  of: deployment
  update: { spec.replicas: 5, metadata.labels.a: b }
  via: scale
  has: { spec.replicas: 5, status.selector: "app=shop,tier notin (db)", metadata.labels: null }
a ReplicationController scales to zero:
  of: replicationController
  update: { spec.replicas: 0 }
  via: scale
  has: { spec: {}, status.selector: app=shop }
ephemeralcontainers takes nothing else:
  of: pod
  update:
    spec.ephemeralContainers: [{ name: debug, image: a }]
    spec.containers.0.image: app:2
    metadata.labels.a: b
  via: ephemeralcontainers
  has:
    spec.ephemeralContainers.0.name: debug
    spec.containers.0.image: app:1
    metadata.labels: null
    metadata.generation: 2
resize takes only resources:
  of: fullPod
  update: { spec.containers.0.resources.limits.cpu: 2, spec.containers.0.image: app:2 }
  via: resize
  has: { spec.containers.0.resources.limits.cpu: "2", spec.containers.0.image: app:1 }
a custom resource is created without status:
  of: oven
  with: { status.replicas: 1 }
  has: { status: null, metadata.generation: 1 }
a custom resource counts generations:
  of: oven
  update: { spec.heat: 210 }
  has: { metadata.generation: 2 }
the status update of a custom resource ignores metadata too:
  of: oven
  update: { status.replicas: 1, spec.heat: 210, metadata.labels.a: b }
  via: status
  has: { status.replicas: 1, spec.heat: 200, metadata.labels: null }
a custom resource scales by the paths of its CRD:
  of: oven
  update: { spec.replicas: 4 }
  via: scale
  has: { spec.replicas: 4, status.replicas: 0 }
