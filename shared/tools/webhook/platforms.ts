import type { PlatformName } from '../../cluster/types.ts'
import type { ClusterConfig } from '../../deployment/config.ts'
import { type Labels, matchesLabels, NAMESPACE_NAME_LABEL } from '../../policy/selector.ts'
import type { LabelSelector } from '../../policy/types.ts'
import type { Resource } from './rules.ts'

export type { PlatformName }

export type Term = NonNullable<LabelSelector['matchExpressions']>[number]

/** What a cluster shows of its platform. A tenant can change none of it. */
export interface Signs {
  /** `gitVersion` of the API server. */
  version: string
  /** Empty if the address of the API server is not known. */
  host: string
  path: string
  apiGroups: readonly string[]
  /** The labels of `kube-system`. */
  systemLabels: Labels
  /** The names of the mutating webhook configurations, and of the policy bindings that deny. */
  admission: readonly string[]
  /** The name of one node, or empty. */
  node: string
}

export interface Platform {
  title: string
  isShownBy: (signs: Signs) => boolean
  /** Leaves out the platform's own namespaces. It is part of the safe selectors. */
  exclusion?: Term
  /** The namespaces that are known to have the label of `exclusion`. */
  labelled?: RegExp
  /** True for a term that the platform itself adds to namespace selectors. */
  addsTerm?: (term: Term) => boolean
  /** The namespaces in which the platform refuses every write. */
  forbidden?: RegExp
  /** Resources that no rule of a webhook may match. Without `phase`, that holds for both. */
  rejected?: { resources: readonly Resource[]; phase?: 'mutate' }
  /** The first minor version of Kubernetes in which it accepts mutating webhooks. */
  firstMutatingMinor?: number
  /** How its control plane reaches a URL. */
  egress: string
  /** True if calls to webhooks come from an address that Pods have too. */
  sharesAddressWithPods?: true
  /** True if nobody can give its API server an AdmissionConfiguration. */
  isManaged?: true
}

const SENSITIVE: readonly Resource[] = [
  { group: '', resource: 'nodes' },
  { group: '', resource: 'persistentvolumes' },
  { group: 'certificates.k8s.io', resource: 'certificatesigningrequests' },
  { group: 'authentication.k8s.io', resource: 'tokenreviews' },
]

const AKS_LABEL = 'kubernetes.azure.com/managedby'

/** Where AKS runs its add-ons and extensions. */
const AKS_NAMESPACES = matchAny(
  `acstor aks-command aks-istio-egress aks-istio-ingress aks-istio-system aks-periscope
  aks-static-egress-gateway app-routing-system azappconfig-system azure-extensions-usage-system
  azureml azuresecuritylinuxagent calico-system dapr-system dataprotection-microsoft flux-system
  gatekeeper-system kube-system sc-system tigera-system`,
)

const AKS = {
  title: 'AKS',
  isShownBy: ({ host, systemLabels }) =>
    host.endsWith('.azmk8s.io') || systemLabels[AKS_LABEL] === 'aks',
  exclusion: { key: AKS_LABEL, operator: 'NotIn', values: ['aks'] },
  labelled: new RegExp(`${AKS_NAMESPACES.source}|^tigera-operator$`),
  addsTerm: excludesByLabel(/^(control-plane|([a-z0-9.-]+\.)?azure\.com\/.+)$/),
  egress:
    "calls to a URL go through Konnectivity agents, which are Pods, and leave from the cluster's outbound address, so an egress firewall must allow the endpoint for the nodes",
  sharesAddressWithPods: true,
  isManaged: true,
} satisfies Platform

/** A selector has no wildcards, so the namespaces of GKE's add-ons are listed. */
const GKE_MANAGED = `ambient checkpointing cim filestorecsi lustrecsi metrics-server mldiagnostics
  networking-dra-driver otel parallelstorecsi pod-snapshots slurm system volumepopulator`
  .split(/\s+/)
  .map((name) => `gke-managed-${name}`)

const AUTOPILOT_NAMESPACES = matchAny('kube-system gke-gmp-system gke-managed-.+ gkebackup')

/** Autopilot has this webhook since GKE 1.26. It also shows a cluster that has no node yet. */
const AUTOPILOT_WEBHOOK = 'sasecret-redacter.config.common-webhooks.networking.gke.io'

const hasGkeLabel = excludesByLabel(/^([a-z0-9.-]+\.)?gke\.io\/.+$/)

const GKE = {
  title: 'GKE',
  isShownBy: ({ version }) => version.includes('-gke.'),
  exclusion: excludeNames([...GKE_MANAGED, 'gmp-system']),
  // A Standard cluster can be given Autopilot's rules for webhooks.
  addsTerm: (term) => hasGkeLabel(term) || isAutopilotTerm(term),
  egress:
    'control plane egress NONE drops every call to a URL and refuses webhook configurations that name one; VIA_CONTROL_PLANE (the default) allows them',
  isManaged: true,
} satisfies Platform

/**
 * What each platform needs. The first one that a cluster shows is its platform, so a variant comes
 * before its family, and Rancher, which manages clusters of the others too, comes last.
 */
export const PLATFORMS: Readonly<Record<PlatformName, Platform>> = {
  'gke-autopilot': {
    ...GKE,
    title: 'GKE Autopilot',
    isShownBy: (signs) =>
      GKE.isShownBy(signs) &&
      (signs.node.startsWith('gk3-') || signs.admission.includes(AUTOPILOT_WEBHOOK)),
    exclusion: excludeNames(['gke-gmp-system', ...GKE_MANAGED]),
    forbidden: AUTOPILOT_NAMESPACES,
    rejected: { resources: SENSITIVE },
  },
  gke: GKE,
  eks: {
    title: 'EKS',
    isShownBy: ({ version, host }) =>
      version.includes('-eks-') || /\.eks\.amazonaws\.com(\.cn)?$/.test(host),
    addsTerm: excludesByLabel(/^([a-z0-9.-]+\.)?amazonaws\.com\/.+$/),
    egress:
      'AWS_MANAGED (the default) calls from AWS addresses that cidrs cannot list; CUSTOMER_ROUTED uses the routes, firewalls and NAT gateways of your VPC, whose addresses cidrs can list; CUSTOMER_ISOLATED blocks outbound calls',
    isManaged: true,
  },
  'aks-automatic': {
    ...AKS,
    title: 'AKS Automatic',
    // Without managed system node pools, this binding only audits, and the cluster is like any of AKS.
    isShownBy: (signs) =>
      AKS.isShownBy(signs) &&
      signs.admission.includes('aks-managed-protect-system-namespaces-binding'),
    forbidden: AKS_NAMESPACES,
    rejected: { resources: SENSITIVE, phase: 'mutate' },
    firstMutatingMinor: 36,
  },
  aks: AKS,
  openshift: {
    title: 'OpenShift',
    isShownBy: ({ apiGroups }) => apiGroups.includes('config.openshift.io'),
    // The control plane, the network and DNS have these run levels.
    exclusion: { key: 'openshift.io/run-level', operator: 'NotIn', values: ['0', '1'] },
    labelled: /^(default|kube-.+|openshift(-.+)?)$/,
    addsTerm: excludesByLabel(/^(runlevel|([a-z0-9.-]+\.)?openshift\.io\/.+)$/),
    egress:
      "calls to a URL come from the API server's nodes, so their firewall, or the cluster-wide proxy, must allow the endpoint",
  },
  rancher: {
    title: 'Rancher',
    isShownBy: ({ path, apiGroups }) =>
      path.startsWith('/k8s/clusters/') || apiGroups.includes('management.cattle.io'),
    // The agent through which the cluster is reached runs here, and so does Rancher's own webhook.
    exclusion: excludeNames(['cattle-system']),
    egress:
      "calls to a URL come from the cluster's own API servers and not from Rancher, so their firewall must allow the endpoint",
  },
}

export const PLATFORM_NAMES = (Object.keys(PLATFORMS) as PlatformName[]).sort()

/** Gardener needs no setting, so it has no name in the config. */
const isGardenerTerm = excludesByLabel(/^([a-z0-9.-]+\.)?gardener\.cloud\/.+$/)

/** True if the platform adds such a term to selectors. A cluster that names none may be on any. */
export function isPlatformTerm(platform: PlatformName | undefined, term: Term): boolean {
  if (platform !== undefined) return PLATFORMS[platform].addsTerm?.(term) ?? false
  return isGardenerTerm(term) || PLATFORM_NAMES.some((name) => isPlatformTerm(name, term))
}

/** True if a namespace has the label of a platform's own, and a name that none of those is known to have. */
export function hasStrayLabel(
  platform: PlatformName | undefined,
  namespace: string,
  labels: Labels,
): boolean {
  const { exclusion, labelled } = platform === undefined ? {} : PLATFORMS[platform]
  if (exclusion === undefined || labelled === undefined) return false
  return !labelled.test(namespace) && !matchesLabels({ matchExpressions: [exclusion] }, labels)
}

/** Why nothing can be written to a namespace. Undefined if the platform allows it. */
export function explainForbiddenNamespace(
  platform: PlatformName | undefined,
  namespace: string,
): string | undefined {
  if (platform === undefined || !PLATFORMS[platform].forbidden?.test(namespace)) return undefined
  return `${PLATFORMS[platform].title} manages namespace ${namespace} and refuses writes to it`
}

type NotedCluster = {
  [Key in 'platform' | 'bearer' | 'mtls' | 'imageReview' | 'pullSecrets']?:
    | ClusterConfig[Key]
    | undefined
}

/** What an operator has to know of a cluster's platform: its egress first, then its risks. */
export function listPlatformNotes(cluster: NotedCluster): string[] {
  if (cluster.platform === undefined) return []
  const { title, egress } = PLATFORMS[cluster.platform]
  const risks = findPlatformRisks(cluster).map(({ message, fix }) => `${message}: ${fix}`)
  return [`${title}: ${egress}`, ...risks]
}

/** The settings of a cluster that cannot work, or do not protect, on its platform. */
export function findPlatformRisks(cluster: NotedCluster): { message: string; fix: string }[] {
  if (cluster.platform === undefined) return []
  const { title, isManaged, sharesAddressWithPods } = PLATFORMS[cluster.platform]
  const keys = (['mtls', 'bearer', 'imageReview'] as const).filter((key) => cluster[key])
  const risks = []
  if (isManaged && keys.length > 0)
    risks.push({
      message: `${title} does not let you set an AdmissionConfiguration, so its API server cannot use ${keys.join(' or ')}`,
      fix: "remove that from the cluster's config, and deploy",
    })
  if (sharesAddressWithPods && cluster.pullSecrets)
    risks.push({
      message: `on ${title}, cidrs is no second factor for pullSecrets, because every Pod calls from the same address as the API server`,
      fix: 'give the functions their own logins in registries.credentials, and remove pullSecrets',
    })
  return risks
}

function excludesByLabel(keys: RegExp): (term: Term) => boolean {
  return ({ key, operator }) =>
    keys.test(key) && (operator === 'NotIn' || operator === 'DoesNotExist')
}

function isAutopilotTerm({ key, operator, values = [] }: Term): boolean {
  return (
    key === NAMESPACE_NAME_LABEL &&
    operator === 'NotIn' &&
    values.some((name) => name.startsWith('gke-')) &&
    values.every((name) => AUTOPILOT_NAMESPACES.test(name) || name === 'gmp-system')
  )
}

function excludeNames(values: string[]): Term {
  return { key: NAMESPACE_NAME_LABEL, operator: 'NotIn', values }
}

function matchAny(patterns: string): RegExp {
  return new RegExp(`^(${patterns.split(/\s+/).join('|')})$`)
}
