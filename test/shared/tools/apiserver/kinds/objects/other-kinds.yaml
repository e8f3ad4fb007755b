a key of a ConfigMap is a file name:
  of: configMap
  with: { data: { ../a: b } }
  refused: a valid config key
a key is text or binary:
  of: configMap
  with: { binaryData.mode: YQ== }
  refused: duplicate of key present in binaryData
a ConfigMap holds one MiB:
  of: configMap
  with: { data.mode: x*1048577 }
  refused: Too long
a Secret holds one MiB:
  of: secret
  with: { data.more: x*1398100 }
  refused: "data: Too long"
immutable data stays:
  of: configMap
  with: { immutable: true }
  update: { data.mode: slow, immutable: false }
  refused: "data: Forbidden"
immutable data can be labelled:
  of: secret
  with: { immutable: true }
  update: { metadata.labels.a: b }
the type of a Secret stays:
  of: secret
  update: { type: other }
  refused: field is immutable
a TLS Secret has both keys:
  of: secret
  with: { type: kubernetes.io/tls }
  refused: "data[tls.crt]: Required value"
empty TLS keys are a warning:
  of: secret
  with: { type: kubernetes.io/tls, data: { tls.crt: "", tls.key: "" } }
  warns: [failed to find any PEM data]
a login has a user or a password:
  of: secret
  with: { type: kubernetes.io/basic-auth }
  refused: data[username]
a Docker config is JSON, and never shown:
  of: secret
  with: { type: kubernetes.io/dockerconfigjson, stringData: { .dockerconfigjson: oops } }
  refused: "<secret contents redacted>"
several ports need names:
  of: service
  with: { spec.ports.1: { port: 81 } }
  refused: "spec.ports[1].name: Required value"
a node port needs its type:
  of: service
  with: { spec.ports.0.nodePort: 30001 }
  refused: may not be used when `type` is 'ClusterIP'
a cluster IP is an address:
  of: service
  with: { spec.clusterIP: none }
  refused: must be a valid IP address
a cluster IP stays:
  of: service
  update: { spec.clusterIP: None }
  refused: may not change once set
a load balancer is not headless:
  of: loadBalancer
  with: { spec.clusterIP: None }
  refused: may not be set to 'None'
the node port of a health check cannot change:
  of: loadBalancer
  with: { spec.healthCheckNodePort: 30091 }
  update: { spec.healthCheckNodePort: 30092 }
  refused: "spec.healthCheckNodePort: Forbidden: field is immutable"
the node port of a health check cannot become that of a port:
  of: loadBalancer
  with: { spec.healthCheckNodePort: 30093 }
  update: { spec.ports.0.nodePort: 30093 }
  refused: provided port is already allocated
an ExternalName Service needs its name:
  of: service
  with: { spec.type: ExternalName }
  refused: "spec.externalName: Required value"
an externalName on another type is a warning:
  of: service
  with: { spec.externalName: a }
  warns: [spec.externalName is ignored]
Endpoints are deprecated:
  of: endpoints
  warns: [EndpointSlice]
a path of an Ingress is absolute:
  of: ingress
  with: { spec.rules.0.http.paths.0.path: shop }
  refused: must be an absolute path
a claim asks for storage:
  of: claim
  with: { spec.resources: null }
  refused: "spec.resources[storage]: Required value"
a claim is immutable:
  of: claim
  update: { spec.accessModes: [ReadWriteMany] }
  refused: spec is immutable after creation
a rule names its groups:
  of: role
  with: { rules.0.apiGroups: null }
  refused: at least one api group
a binding keeps its role:
  of: roleBinding
  update: { roleRef.name: edit }
  refused: cannot change roleRef
a literal path of an Ingress is clean:
  of: ingress
  with: { spec.rules.0.http.paths.0.path: /a//b/.. }
  refused: must not contain '//'
a wildcard is the first label of a host:
  of: ingress
  with: { spec.tls.0.hosts: [a.*.example] }
  refused: a wildcard DNS-1123 subdomain
an Ingress has one class:
  of: ingress
  with: { metadata.annotations: { kubernetes.io/ingress.class: other } }
  refused: must match `ingressClassName`
an aggregated role selects others:
  of: clusterRole
  with: { aggregationRule: {} }
  refused: at least one clusterRoleSelector
an autoscaler has room between its bounds:
  of: autoscaler
  with: { spec.minReplicas: 9 }
  refused: greater than or equal to `minReplicas`
an autoscaler of v1 is validated as one of v2:
  of: oldAutoscaler
  with: { spec.targetCPUUtilizationPercentage: 0 }
  refused: spec.metrics[0].resource.target.averageUtilization
an autoscaler names the group of its target:
  of: autoscaler
  with: { spec.scaleTargetRef.apiVersion: v1 }
  refused: must specify API group
a ReplicationController has no group to name:
  of: autoscaler
  with: { spec.scaleTargetRef: { kind: ReplicationController, name: shop } }
a metric has the source of its type:
  of: autoscaler
  with: { spec.metrics.0.type: Pods }
  refused: must populate information
a metric has one source:
  of: autoscaler
  with: { spec.metrics.2.resource.name: cpu }
  refused: the given metric source only
a resource has one target:
  of: autoscaler
  with: { spec.metrics.0.resource.target.averageValue: 1 }
  refused: may not set both
an external metric has one target:
  of: autoscaler
  with: { spec.metrics.4.external.target.averageValue: 1 }
  refused: may not set both
scaling looks back an hour at most:
  of: autoscaler
  with: { spec.behavior.scaleUp.stabilizationWindowSeconds: 3601 }
  refused: less than or equal to 3600
a disruption budget has one bound:
  of: disruptionBudget
  with: { spec.maxUnavailable: 0 }
  refused: cannot be both set
a disruption budget keeps at most all:
  of: disruptionBudget
  with: { spec.minAvailable: 101% }
  refused: greater than 100%
a range of ports goes up:
  of: networkPolicy
  with: { spec.ingress.0.ports.0.endPort: 79 }
  refused: greater than or equal to `port`
a named port starts no range:
  of: networkPolicy
  with: { spec.ingress.0.ports.0.port: http }
  refused: non-numeric
an exception lies inside its block:
  of: networkPolicy
  with: { spec.egress.0.to.0.ipBlock.except: [198.51.100.0/28] }
  refused: strict subset
an exception is smaller than its block:
  of: networkPolicy
  with: { spec.egress.0.to.0.ipBlock.except: [192.0.2.0/24] }
  refused: strict subset
a block is a peer of its own:
  of: networkPolicy
  with: { spec.egress.0.to.0.podSelector: {} }
  refused: both ipBlock and another peer
a quota limits known resources:
  of: quota
  with: { spec.hard.gpu: 1 }
  refused: standard resource for quota
a quota takes any qualified name:
  of: quota
  with: { spec.hard: { count/jobs.batch: 1, requests.example.com/gpu: 500m } }
a quota counts whole objects:
  of: quota
  with: { spec.hard.pods: 500m }
  refused: must be an integer
a scope fits what is limited:
  of: quota
  with: { spec.hard.secrets: 1 }
  refused: unsupported scope applied to resource
scopes do not exclude each other:
  of: quota
  with: { spec.scopes: [Terminating, NotTerminating] }
  refused: conflicting scopes
only a class is selected by value:
  of: quota
  with: { spec.scopeSelector.matchExpressions.0.scopeName: Terminating }
  refused: must be 'Exist
a quota keeps its scopes:
  of: quota
  update: { spec.scopes: [NotBestEffort] }
  refused: field is immutable
a default lies within its limits:
  of: limitRange
  with: { spec.limits.0.default.cpu: 9 }
  refused: default value 9 is greater than max value 4
a ratio can be reached:
  of: limitRange
  with: { spec.limits.0.maxLimitRequestRatio.cpu: 50 }
  refused: greater than max/min
a Pod has no default limits:
  of: limitRange
  with: { spec.limits.0.type: Pod }
  refused: may not be specified
a device is requested as it is limited:
  of: limitRange
  with: { spec.limits.0.default: { a.io/gpu: 2 }, spec.limits.0.defaultRequest: { a.io/gpu: 1 } }
  refused: must equal to defaultRequest
the highest priorities are the system's:
  of: priorityClass
  with: { value: 1000000001 }
  refused: maximum allowed value
so are the names that say so:
  of: priorityClass
  with: { metadata.name: system-shop }
  refused: reserved for system use
a StorageClass keeps its parameters:
  of: storageClass
  update: { parameters.type: slow }
  refused: updates to parameters are forbidden
an endpoint is not on the loopback:
  of: endpoints
  with: { subsets.0.addresses.0.ip: 127.0.0.1 }
  refused: may not be in the loopback range
  warns: [v1 Endpoints is deprecated]
an address of a slice has the slice's family:
  of: endpointSlice
  with: { addressType: IPv6 }
  refused: must be an IPv6 address
an IPv6 address of a slice is canonical:
  of: endpointSlice
  with: { addressType: IPv6, endpoints.0.addresses: ["2001:DB8::1"] }
  refused: must be in canonical form
the controller of an IngressClass has a domain:
  of: ingressClass
  with: { spec.controller: nginx }
  refused: must be a domain-prefixed path
the controller of an IngressClass stays:
  of: ingressClass
  update: { spec.controller: example.com/other }
  refused: field is immutable
a local volume has node affinity:
  of: volume
  with: { spec.csi: null, spec.local.path: /mnt }
  refused: Local volume requires node affinity
the source of a volume stays:
  of: volume
  update: { spec.csi.volumeHandle: two }
  refused: is immutable after creation
a volume may gain a Secret for expansion:
  of: volume
  update: { spec.csi.controllerExpandSecretRef: { name: key, namespace: shop } }
a token for a CSI driver lasts ten minutes:
  of: csiDriver
  with: { spec.tokenRequests: [{ audience: a, expirationSeconds: 60 }] }
  refused: less than 10 minutes
the handler of a RuntimeClass stays:
  of: runtimeClass
  update: { handler: runc }
  refused: field is immutable
only the exempt FlowSchema comes first:
  of: flowSchema
  with: { spec.matchingPrecedence: 1 }
  refused: only the schema named
a single-stack Service has one family:
  of: service
  with: { spec.ipFamilyPolicy: SingleStack, spec.ipFamilies: [IPv4, IPv6] }
  refused: when multiple IP families are specified
an empty list of scaling policies gets no default:
  of: autoscaler
  with: { spec.behavior.scaleDown.policies: [] }
  refused: must specify at least one Policy
