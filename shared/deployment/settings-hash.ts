import { toHex, utf8 } from '../bytes.ts'
import { canonicalJson, isRecord } from '../json.ts'
import type { HashPort } from '../ports.ts'
import type { ClusterConfig, Config } from './config.ts'

/** The keys that `hashSettings` leaves out. Every other key is compared, a new one too. */
const UNCOMPARED: ReadonlySet<string> = new Set([
  // These show in the policy set and the mode, which the functions report too.
  ...[
    'policies',
    'ignoreOtherKinds',
    'validatingPolicies',
    'mutatingPolicies',
    'exceptions',
    'trust',
  ],
  ...['clusters.policies', 'clusters.exceptions', 'clusters.mode'],
  // These tell commands how to reach a cluster, and what to write into it.
  ...[
    'endpoint',
    'clusters.context',
    'clusters.platform',
    'clusters.kubernetes',
    'clusters.webhooks',
  ],
  ...['clusters.imageReview.allowTTLSeconds', 'clusters.imageReview.denyTTLSeconds'],
  // Only `deploy` reads this.
  'deployCheck',
  // The controller is another function, which answers no request.
  'clusters.controller',
  // Each login has its own copy of these.
  ...['clusters.server', 'clusters.caFile', 'clusters.eks'],
  // The contents of these files are compared, wherever they are.
  ...['clusters.api.caFile', 'clusters.events.caFile', 'clusters.pullSecrets.caFile'],
  ...['registries.tls.caFile', 'policyBundle.key.file'],
  // A build or a policy bundle adds this.
  'kms.pinned',
])

/** A hash of the config, with only this cluster. Functions report it as `settings`. */
export function hashSettings(config: Config, cluster: ClusterConfig, hash: HashPort): string {
  return hashJson(selectCompared({ ...config, clusters: [cluster] }, ''), hash)
}

function selectCompared(value: unknown, prefix: string): unknown {
  // A checkout on Windows has other line ends in its PEM files.
  if (typeof value === 'string') return value.replaceAll('\r', '')
  if (Array.isArray(value)) return value.map((each) => selectCompared(each, prefix))
  if (!isRecord(value)) return value
  return Object.fromEntries(
    Object.entries(value)
      .filter(([key]) => !UNCOMPARED.has(prefix + key))
      .map(([key, each]) => [key, selectCompared(each, `${prefix}${key}.`)]),
  )
}

/**
 * A hash of who may call as this cluster, and of the main settings of what is admitted. Functions
 * report it as `config`. Earlier builds of the same version know only this one, so it must not change.
 */
export function hashAccess(config: Config, cluster: ClusterConfig, hash: HashPort): string {
  const { tokens, bearer, cidrs, mtls, notAfter, pin, limits, imageReview, api } = cluster
  const { staleWebhooks, outcomes, registries, revocation, http, policyBundle } = config
  const { noReferrersApi } = registries
  const settings = [
    { tokens, bearer, cidrs, mtls, notAfter, pin, limits },
    { reviewed: imageReview && (imageReview.policies ?? true), api: api?.server },
    { staleWebhooks, onMissing: outcomes.onMissing, revocation, http, noReferrersApi },
    [registries.allow, registries.plainHttp, registries.mirrors, registries.credentials],
    [policyBundle?.onUnavailable, policyBundle?.minSequence],
  ]
  return hashJson(settings, hash)
}

function hashJson(settings: unknown, hash: HashPort): string {
  const text = canonicalJson(JSON.parse(JSON.stringify(settings)))
  return toHex(hash.sha256(utf8(text))).slice(0, 12)
}
