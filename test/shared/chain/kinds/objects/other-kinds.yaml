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
