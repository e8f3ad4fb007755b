import { ADMISSION_RESOURCES } from '../../policy/analysis/resource-rules.ts'
import { denies } from '../../policy/decide.ts'
import { UNSENT_REVIEWS_MINOR } from '../../policy/unlabelled.ts'
import type { Prepared } from './entries.ts'
import { IP_ADDRESSES, namesIpAddresses } from './own-requests.ts'
import { matchesResource, type Resource, toWebhookRules } from './rules.ts'
import { UNVERIFIED_NAMESPACES } from './selectors.ts'
import { describePolicy } from './sources.ts'
import type { WebhookNote, WebhookOptions, WebhookRule } from './types.ts'

/** Requests that a cluster needs in order to run or to be repaired. */
interface Vital {
  resources: readonly Resource[]
  name: string
  /** What stops if they are refused. */
  effect: string
  /** True if `excludeBootstrap` takes them out of webhooks that fail closed. */
  isBootstrap?: true
  /** False if the API server keeps them from such webhooks. */
  isSent?: (options: WebhookOptions) => boolean
}

const VITAL: readonly Vital[] = [
  {
    resources: [
      { group: '', resource: 'nodes' },
      { group: '', resource: 'nodes', subresource: 'status' },
    ],
    name: 'Nodes',
    effect: 'nodes cannot join or report',
    isBootstrap: true,
  },
  {
    resources: [{ group: 'certificates.k8s.io', resource: 'certificatesigningrequests' }],
    name: 'CertificateSigningRequests',
    effect: 'kubelets get no certificates',
    isBootstrap: true,
  },
  {
    resources: [{ group: '', resource: 'namespaces' }],
    name: 'Namespaces',
    effect: 'they cannot be created, changed or deleted',
  },
  {
    resources: [{ group: 'coordination.k8s.io', resource: 'leases', isNamespaced: true }],
    name: 'Leases',
    effect: 'controllers lose their leader election',
  },
  {
    resources: [
      { group: 'authentication.k8s.io', resource: 'tokenreviews' },
      { group: 'authorization.k8s.io', resource: 'subjectaccessreviews' },
    ],
    name: 'TokenReviews or SubjectAccessReviews',
    effect: 'kubelets and aggregated APIs refuse their callers',
    isSent: ({ minor = 0 }) => minor < UNSENT_REVIEWS_MINOR,
  },
  {
    resources: ADMISSION_RESOURCES.map((resource) => ({
      group: 'admissionregistration.k8s.io',
      resource,
    })),
    name: 'webhook configurations or admission policies',
    effect: 'a broken one cannot be repaired or removed',
    isSent: ({ isStatic }) => isStatic === true,
  },
]

/** Only a rule that names these is sent the API server's own. */
const NAMED_ADDRESSES: Vital = {
  resources: [IP_ADDRESSES],
  name: 'IPAddresses',
  effect: 'no Service gets a cluster IP, in any namespace',
}

/**
 * Warns of a ValidatingPolicy that can stop the cluster itself. Excluded namespaces do not protect
 * cluster-scoped objects. Match conditions are not analyzed, so a careful policy is named too.
 */
export function findLockoutRisks(policy: Prepared, options: WebhookOptions): WebhookNote[] {
  const { source } = policy
  const rules = toWebhookRules([source.base])
  return [describeOutage(policy, rules, options), describeUnsent(rules, options)].flatMap(
    (message) => (message === undefined ? [] : [{ path: describePolicy(source), message }]),
  )
}

function describeOutage(
  { source: { base }, failure }: Prepared,
  rules: readonly WebhookRule[],
  options: WebhookOptions,
): string | undefined {
  // A namespaced policy stops no more than its namespace.
  if (base.namespace !== undefined && !UNVERIFIED_NAMESPACES.includes(base.namespace))
    return undefined
  const failsClosed = failure === 'fail'
  const when = [
    ...(failsClosed ? ['the functions are down'] : []),
    ...(denies(base) ? ['the policy denies them'] : []),
  ]
  const vital = namesIpAddresses(rules) ? [...VITAL, NAMED_ADDRESSES] : VITAL
  const reached = vital.filter(
    ({ resources, isBootstrap, isSent }) =>
      (isSent?.(options) ?? true) &&
      !(isBootstrap && options.excludeBootstrap && failsClosed) &&
      resources.some((resource) => matchesResource(rules, resource)),
  )
  if (when.length === 0 || reached.length === 0) return undefined
  const listed = reached.map(({ name, effect }) => `${name} (${effect})`).join(', ')
  const fixes = [
    'narrow resourceRules',
    ...(failsClosed
      ? ['set failurePolicy: Ignore, which admits all that it matches while the functions are down']
      : []),
    ...(failsClosed && reached.some((each) => each.isBootstrap)
      ? [
          'set webhooks.excludeBootstrap, which hides Nodes and signing requests from every policy that fails closed',
        ]
      : []),
  ]
  return `can lock the cluster out when ${when.join(' or ')}, because its webhook gets ${listed}: ${fixes.join(', or ')}`
}

function describeUnsent(
  rules: readonly WebhookRule[],
  { isStatic }: WebhookOptions,
): string | undefined {
  if (isStatic) return undefined
  const named = ADMISSION_RESOURCES.filter((name) =>
    rules.some(({ resources }) => resources.includes(name)),
  )
  if (named.length === 0) return undefined
  return `is not enforced for ${named.join(', ')}, which the API server sends only to static webhooks: protect them with RBAC`
}
