# The steps are in docs/guides/server.md.

image:
  # Required. The chart of a release names that release's image.
  repository: ""
  # One of these is required. The digest decides, so clear that of a release to run another image.
  tag: ""
  digest: ""
  pullPolicy: ""
  # Names of Secrets.
  pullSecrets: []

# The config and the policies come from exactly one of config, existingConfigMaps and configInImage.
# `countersign chart-values` prints the next three values for a project.

# The text of countersign.yaml, which must say `policies: policies`.
config: ""
# The text of each policy file, by its path in that folder. A path without an extension gets .yaml.
policies: {}
# The text of each other file that the config names, by its path relative to the config.
files: {}

# ConfigMaps of your own. A change to them restarts nothing, unless their names change.
existingConfigMaps:
  # It has the key countersign.yaml, and a key for each file that the config names.
  config: ""
  # It has a key for each policy file.
  policies: ""

# The image has /etc/countersign/countersign.yaml and the policies, as the Containerfile's does.
configInImage: false

# The Secret with the variables that the config names, such as COUNTERSIGN_SEAL. Empty for none.
existingSecret: countersign
# Other variables, as in a container.
env: []

tls:
  # The Secret with tls.crt and tls.key. It is yours to create, unless cert-manager does.
  secretName: countersign-tls
  # A Secret whose ca.crt has the CAs of client certificates, for clusters with mtls.
  clientCaSecretName: ""
  certManager:
    enabled: false
    # Such as {kind: ClusterIssuer, name: internal}.
    issuerRef: {}
    # The host of the config's endpoint goes into one of these.
    dnsNames: []
    ipAddresses: []

namespace:
  # Renders the release's Namespace, with the restricted Pod Security level. Uninstalling keeps it.
  manage: true
  # Labels it countersign.dev/break-glass, so that these Pods can start while the webhooks are down.
  # No image in that namespace is verified, so put nothing else there.
  breakGlass: true

replicas: 2
# One for each core that is requested, and each GiB of the memory limit.
workers: 1
# No limit on CPU: throttling would delay admission.
resources:
  requests: { cpu: "1", memory: 256Mi }
  limits: { memory: 1Gi }

shutdown:
  # How long a stopping Pod still takes new connections. It must outlast the load balancer's health
  # checks: 20 seconds for a Network Load Balancer on AWS, and 60 for a Classic one.
  delaySeconds: 30
  # How long it then waits for open requests.
  timeoutSeconds: 35

service:
  type: LoadBalancer
  port: 443
  # Add your provider's annotation for an internal load balancer. On AWS, also ask for a Network
  # Load Balancer: a Classic one hides the caller's address, so clusters[].cidrs refuses every call.
  annotations: {}
  loadBalancerClass: ""
  loadBalancerSourceRanges: []
  # Local keeps the caller's address.
  externalTrafficPolicy: Local

serviceAccount:
  # Such as eks.amazonaws.com/role-arn.
  annotations: {}

# A token of the Pods' service accounts for Vault's Kubernetes login. The kubelet replaces it.
vault:
  # kms.vault.kubernetes.tokenFile of the config, which `countersign chart-values` prints. Empty for none.
  tokenFile: ""
  # The audience of the role in Vault. With any other than the API server's, the token is no login to the cluster.
  audience: vault

# Further volumes of the webhooks' Pods, such as the tokenFile of a login to a cluster.
extraVolumes: []
extraVolumeMounts: []

podDisruptionBudget:
  enabled: true
  maxUnavailable: 1

# The replicas are spread over the values of these node labels.
spread:
  topologyKeys: [kubernetes.io/hostname, topology.kubernetes.io/zone]
  whenUnsatisfiable: ScheduleAnyway

networkPolicy:
  enabled: false
  # Peers that may call the webhooks. Empty for all.
  webhooksFrom: []
  # Peers that may read the metrics. Empty for none.
  metricsFrom: []
  # Egress rules for registries, key services and API servers. DNS is added. Empty for no limit.
  egress: []

# For the Prometheus Operator. It also adds the alerts of the server and the controller.
serviceMonitor:
  enabled: false
  labels: {}
  interval: 30s
  # A ConfigMap with a Grafana dashboard.
  dashboard:
    enabled: true
    # The Grafana of kube-prometheus-stack loads the ConfigMaps that have this label.
    labels:
      grafana_dashboard: "1"
    # Such as the one that Grafana's sidecar.dashboards.folderAnnotation names.
    annotations: {}

# Runs the tasks of the clusters that have `controller` in the config: sync, audit and replacements.
controller:
  enabled: false
  # Its variables. The webhooks' Pods never get them. Empty for none.
  existingSecret: countersign-controller
  env: []
  extraVolumes: []
  extraVolumeMounts: []
  serviceAccount:
    annotations: {}
  resources:
    requests: { cpu: 100m, memory: 256Mi }
    limits: { memory: 1Gi }

# These apply to the Pods of both Deployments.
podAnnotations: {}
podLabels: {}
# On OpenShift, set the three IDs to null.
podSecurityContext:
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
priorityClassName: ""
nodeSelector: {}
tolerations: []
affinity: {}
