errors come in the order of the checks:
  of: pod
  with: { spec.containers.1: { name: app } }
  refused: '[spec.containers[1].image: Required value, spec.containers[1].name: Duplicate value: "app"]'
init containers share names with the others:
  of: pod
  with: { spec.initContainers: [{ name: app, image: a }] }
  refused: "spec.initContainers[0].name: Duplicate value"
an image is not padded:
  of: pod
  with: { spec.containers.0.image: "app " }
  refused: leading or trailing whitespace
only a sidecar has probes among init containers:
  of: fullPod
  with: { spec.initContainers.1.restartPolicy: null }
  refused: "startupProbe: Forbidden"
a restart policy is for sidecars alone:
  of: pod
  with:
    spec.containers.0.restartPolicy: Always
    spec.initContainers: [{ name: a, image: a, restartPolicy: Never }]
  has: { spec.containers.0.restartPolicy: null, spec.initContainers.0.restartPolicy: null }
a port name is short:
  of: fullPod
  with: { spec.containers.0.ports.0.name: prometheus-metrics }
  refused: no more than 15 characters
a host port is taken once:
  of: fullPod
  with: { spec.containers.0.ports.1: { containerPort: 81, hostPort: 8080 } }
  refused: 'Duplicate value: "TCP//8080"'
on the host network both ports are the same:
  of: fullPod
  with: { spec.hostNetwork: true }
  refused: must match `containerPort`
a port that a sidecar repeats is a warning:
  of: pod
  with:
    spec.containers.0.ports: [{ name: http, containerPort: 80 }]
    spec.containers.1: { name: b, image: b, ports: [{ name: http, containerPort: 80 }] }
  warns: [duplicate port definition, duplicate port name]
a variable has one source:
  of: fullPod
  with: { spec.containers.0.env.0.value: a }
  refused: may not be specified when `value` is not empty
a variable may start with a digit and read a label:
  of: pod
  with:
    spec.containers.0.env:
      [{ name: 1st, valueFrom: { fieldRef: { fieldPath: "metadata.labels['a']" } } }]
a variable cannot read every field:
  of: fullPod
  with: { spec.containers.0.env.0.valueFrom.fieldRef.fieldPath: status.phase }
  refused: 'Unsupported value: "status.phase"'
a variable that is set twice is a warning:
  of: pod
  with: { spec.containers.0.env: [{ name: A, value: a }, { name: A, value: b }] }
  warns: [hides previous definition]
a variable may extend its earlier value:
  of: pod
  with: { spec.containers.0.env: [{ name: A, value: a }, { name: A, value: $(A)b }] }
a mount needs its volume:
  of: pod
  with: { spec.containers.0.volumeMounts: [{ name: a, mountPath: /a }] }
  refused: 'volumeMounts[0].name: Not found: "a"'
a volume has one source:
  of: fullPod
  with: { spec.volumes.0.configMap.name: a }
  refused: may not specify more than 1 volume type
a volume is declared once:
  of: pod
  with: { spec.volumes: [{ name: a }, { name: a }] }
  refused: "spec.volumes[1].name: Duplicate value"
a path is mounted once:
  of: fullPod
  with: { spec.containers.0.volumeMounts.1: { name: host, mountPath: /tmp } }
  refused: must be unique
a file mode in decimal is out of range:
  of: fullPod
  with: { spec.volumes.3.secret.defaultMode: 644 }
  refused: between 0 and 0777
a device needs a claim:
  of: fullPod
  with: { spec.containers.0.volumeDevices.0.name: host }
  refused: for block mode
a request stays within its limit:
  of: fullPod
  with: { spec.containers.0.resources.requests.cpu: 1001m }
  refused: less than or equal to cpu limit of 1
an extended resource needs a limit:
  of: pod
  with: { spec.containers.0.resources.requests: { example.com/gpu: 1 } }
  refused: Limit must be set
an extended resource comes in whole numbers:
  of: pod
  with: { spec.containers.0.resources.limits: { example.com/gpu: 500m } }
  refused: must be an integer
a misspelled resource is refused:
  of: pod
  with: { spec.containers.0.resources.limits.mem: 1Gi }
  refused: must be a standard resource for containers
huge pages need memory or CPU:
  of: pod
  with: { spec.containers.0.resources.limits.hugepages-2Mi: 2Mi }
  refused: HugePages require
millibytes are a warning:
  of: pod
  with: { spec.containers.0.resources.requests.memory: 512m }
  warns: [fractional byte value]
a probe has one handler:
  of: fullPod
  with: { spec.containers.0.livenessProbe.exec.command: [a] }
  refused: more than 1 handler type
a hook does not sleep past the grace period:
  of: fullPod
  with: { spec.containers.0.lifecycle.preStop.sleep.seconds: 21 }
  refused: terminationGracePeriodSeconds (20)
a privileged container can escalate:
  of: fullPod
  with: { spec.containers.0.securityContext.privileged: true }
  refused: cannot set `allowPrivilegeEscalation` to false
a Windows Pod has no Linux settings:
  of: fullPod
  with: { spec.os.name: windows }
  refused: cannot be set for a windows pod
a user namespace excludes those of the host:
  of: pod
  with:
    spec.hostUsers: false
    spec.hostNetwork: true
    spec.hostPID: true
    spec.shareProcessNamespace: true
  refused: when `hostUsers` is false
an AppArmor annotation agrees with the field:
  of: fullPod
  with:
    metadata.annotations: { container.apparmor.security.beta.kubernetes.io/app: unconfined }
  refused: annotation and field must match
a toleration of any value names none:
  of: fullPod
  with: { spec.tolerations.0.operator: Exists }
  refused: value must be empty
a spread constraint is given once:
  of: fullPod
  with:
    spec.topologySpreadConstraints.1:
      { maxSkew: 2, topologyKey: zone, whenUnsatisfiable: DoNotSchedule }
  refused: 'Duplicate value: "{zone, DoNotSchedule}"'
old labels, annotations and drivers are warnings:
  of: pod
  with:
    spec.nodeSelector: { beta.kubernetes.io/os: linux }
    spec.volumes: [{ name: a, quobyte: { registry: "a:1", volume: a } }]
    metadata.annotations: { seccomp.security.alpha.kubernetes.io/pod: unconfined }
  warns: [kubernetes.io/os, quobyte, seccompProfile]
an update may change images and add tolerations:
  of: pod
  update:
    spec.containers.0.image: app:2
    spec.tolerations.2: { operator: Exists }
    spec.activeDeadlineSeconds: 5
an update may spell a quantity differently:
  of: pod
  with: { spec.containers.0.resources.requests.memory: 1Ki }
  update: { spec.containers.0.resources.requests.memory: 1024 }
an update may not add a container:
  of: pod
  update: { spec.containers.1: { name: b, image: b } }
  refused: may not add or remove containers
an update may not add a variable:
  of: pod
  update: { spec.containers.0.env: [{ name: A }] }
  refused: '+ containers[0].env: [{"name":"A"}]'
an update may not drop a toleration:
  of: fullPod
  update: { spec.tolerations: null }
  refused: existing toleration can not be modified
an update may not extend the deadline:
  of: fullPod
  update: { spec.activeDeadlineSeconds: 601 }
  refused: less than or equal to previous value
an update may not add a gate:
  of: pod
  update: { spec.schedulingGates: [{ name: a }] }
  refused: only deletion is allowed
an update may not add an AppArmor annotation:
  of: pod
  update:
    metadata.annotations: { container.apparmor.security.beta.kubernetes.io/app: unconfined }
  refused: may not add AppArmor annotations
a gated Pod may narrow its nodes:
  of: fullPod
  update: { spec.nodeSelector.zone: a }
a gated Pod may not widen its nodes:
  of: fullPod
  update: { spec.affinity.nodeAffinity: null }
  refused: no additions/deletions
a Pod is not created with ephemeral containers:
  of: pod
  with: { spec.ephemeralContainers: [{ name: a, image: a }] }
  refused: cannot be set on create
an ephemeral container has no resources:
  of: pod
  update:
    spec.ephemeralContainers:
      [
        {
          name: a,
          image: a,
          targetContainerName: b,
          restartPolicy: Always,
          resources: { limits: { cpu: 1 } },
        },
      ]
  via: ephemeralcontainers
  refused: cannot be set for an Ephemeral Container
a resize keeps the class:
  of: pod
  update: { spec.containers.0.resources.requests.cpu: 1 }
  via: resize
  refused: Pod QOS Class may not change
a resize keeps limits:
  of: fullPod
  update: { spec.containers.0.resources.limits: null }
  via: resize
  refused: resource limits cannot be removed
a resize leaves init containers alone:
  of: fullPod
  update: { spec.initContainers.0.resources.requests.cpu: 1 }
  via: resize
  refused: non-sidecar init containers are immutable
a resize is for CPU and memory:
  of: fullPod
  update: { spec.containers.0.resources.requests.ephemeral-storage: 1Gi }
  via: resize
  refused: only cpu and memory
huge pages come whole:
  of: pod
  with: { spec.containers.0.resources.limits: { cpu: 1, hugepages-2Mi: 3Mi } }
  refused: not positive integer multiple
huge pages may be counted in another unit:
  of: pod
  with: { spec.containers.0.resources.limits: { cpu: 1, hugepages-2Mi: 1Gi } }
huge pages have a size:
  of: pod
  with: { spec.containers.0.resources.limits: { cpu: 1, hugepages-big: 2Mi } }
  refused: not positive integer multiple
a CSI driver has a DNS name:
  of: pod
  with: { spec.volumes: [{ name: a, csi: { driver: not a name } }] }
  refused: "spec.volumes[0].csi.driver: Invalid value"
an iSCSI target has a qualified name:
  of: pod
  with: { spec.volumes: [{ name: a, iscsi: { targetPortal: a, iqn: iqn.disk, lun: 256 } }] }
  refused: 'Invalid value: "iqn.disk": must be valid format, spec.volumes[0].iscsi.lun'
the options of a flex volume stay out of Kubernetes' domains:
  of: pod
  with: { spec.volumes: [{ name: a, flexVolume: { driver: a, options: { a.K8s.io/b: c } } }] }
  refused: namespaces are reserved
the claim of an ephemeral volume gets its name from the Pod:
  of: pod
  with:
    spec.volumes:
      - name: a
        ephemeral:
          volumeClaimTemplate:
            metadata: { name: own }
            spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
  refused: "volumeClaimTemplate.metadata.name: Forbidden: cannot be set"
an image volume is dropped with its mounts while its feature gate is off:
  of: pod
  with:
    spec.automountServiceAccountToken: false
    spec.volumes: [{ name: a, image: { reference: model } }]
    spec.containers.0.volumeMounts: [{ name: a, mountPath: /a }]
  has: { spec.volumes: null, spec.containers.0.volumeMounts: null }
a Pod requests at least what its containers do:
  of: pod
  with:
    spec.resources: { requests: { cpu: 100m } }
    spec.containers.0.resources: { requests: { cpu: 200m } }
  refused: aggregate container requests of 200m
the host's IPC namespace has no sysctls of the Pod:
  of: pod
  with:
    { spec.hostIPC: true, spec.securityContext: { sysctls: [{ name: kernel.msgmax, value: "1" }] } }
  refused: may not be specified when 'hostIPC' is true
a search domain may have underscores, or be the root:
  of: pod
  with: { spec.dnsConfig: { searches: [_sip.example.com., .] } }
a search domain has no spaces:
  of: pod
  with: { spec.dnsConfig: { searches: [a b] } }
  refused: "spec.dnsConfig.searches[0]: Invalid value"
