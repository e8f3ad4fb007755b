import { toHex, utf8 } from '../bytes.ts'
import { canonicalJson, isRecord } from '../json.ts'
import type { HashPort } from '../ports.ts'
import type { ClusterConfig, Config } from './config.ts'

/** The keys that `hashSettings` leaves out. Every other key is compared, a new one too. */
const UNCOMPARED: ReadonlySet<string> = new Set([
  // These are covered by the policy set's hash and the mode, which the functions report too.
  ...['policies', 'ignoreOtherKinds', 'exceptions', 'trust', 'policyBundle.roots'],
  ...['clusters.policies', 'clusters.exceptions', 'clusters.mode'],
  // These tell commands how to reach a cluster, and what to write into it.
  ...[
    'endpoint',
    'clusters.context',
    'clusters.platform',
    'clusters.kubernetes',
    'clusters.webhooks',
    'clusters.replacements',
  ],
  ...['clusters.imageReview.allowTTLSeconds', 'clusters.imageReview.denyTTLSeconds'],
  // Only `deploy` reads this.
  'deployCheck',
  // This is only text in a response, so a sync or a refresh need not wait for its deployment.
  'contact',
  // The controller is another function, which answers no request.
  'clusters.controller',
  // These are copied into each login to the cluster, and are compared there.
  ...['clusters.server', 'clusters.caFile', 'clusters.eks'],
  // The contents of these files are compared instead of their paths.
  ...['clusters.api.caFile', 'clusters.events.caFile', 'clusters.pullSecrets.caFile'],
  ...['registries.tls.caFile', 'policyBundle.key.file'],
  // A build or a policy bundle adds this.
  'kms.pinned',
])

/**
 * No config has these members, but the hashes do. Clusters have stored `hashVerdictSettings` in their
 * verified lists, and functions of 0.10.0 report the same hashes as these only if they follow the same rules.
 */
const CONSTANT = {
  config: { staleWebhooks: 'evaluate' },
  cluster: {
    trialUntilDeny: true,
    trialKeepsTags: true,
    dropsSuppliedDigests: true,
    needsSignerAnnotation: true,
    reportsOwnImages: true,
  },
}

/** The config with only this cluster, in the form that is hashed. */
function toHashed(config: Config, cluster: ClusterConfig) {
  const own = { ...cluster, ...CONSTANT.cluster, pin: cluster.pin ?? 'pods' }
  return { ...config, ...CONSTANT.config, clusters: [own] }
}

/** A hash of the config, with only this cluster. Functions report it as `settings`. */
export function hashSettings(config: Config, cluster: ClusterConfig, hash: HashPort): string {
  return hashJson(selectCompared(toHashed(config, cluster), '', UNCOMPARED), hash)
}

/** The keys that `hashAdmissionSettings` leaves out. Every other key counts, a new one too. */
const WITHOUT_ADMISSION: ReadonlySet<string> = new Set([
  ...UNCOMPARED,
  // These say who may call the functions, and `deploy` compares them separately.
  ...['clusters.tokens', 'clusters.bearer', 'clusters.mtls', 'clusters.cidrs', 'clusters.notAfter'],
  // These say how a decision is reported.
  ...['events', 'metrics', 'clusters.events'],
])

/** A hash of the settings that can change whether a request of this cluster is admitted. */
export function hashAdmissionSettings(
  config: Config,
  cluster: ClusterConfig,
  hash: HashPort,
): string {
  return hashJson(selectCompared(toHashed(config, cluster), '', WITHOUT_ADMISSION), hash)
}

/** The keys that `hashVerdictSettings` leaves out. Every other key counts, a new one too. */
const WITHOUT_VERDICT: ReadonlySet<string> = new Set([
  ...UNCOMPARED,
  // These say who may call the functions, and within which limits.
  ...['clusters.tokens', 'clusters.bearer', 'clusters.mtls', 'clusters.cidrs'],
  ...['clusters.limits', 'clusters.timeouts', 'clusters.imageReview'],
  // These say how a verdict is handed on or reported, and where policies and secrets are kept.
  ...['outcomes', 'events', 'metrics', 'clusters.events', 'policyBundle', 'secrets'],
  'clusters.reportsOwnImages',
  // An image on the verified list already has a digest, and the policies that the list covers do
  // not read from the cluster.
  ...[
    'clusters.pin',
    'clusters.dropsSuppliedDigests',
    'clusters.trialKeepsTags',
    'registries.tagCacheSeconds',
    'clusters.api',
  ],
  // These say how a signature or a key is reached, so people change them during an outage. If a
  // change blocks a registry or breaks a login, the next refresh notices when it verifies again.
  ...['registries', 'clusters.pullSecrets'],
  ...['kms.preferRegion', 'kms.verifyRemotely', 'kms.additionalKeys', 'kms.azure', 'kms.google'],
  ...['kms.vault.tokenEnv', 'kms.vault.kubernetes', 'kms.vault.aws'],
  // The policies that a verified list covers call no HTTP service, and a stale webhook is no reason
  // to distrust a verdict.
  ...['http', 'staleWebhooks'],
])

/** A hash of the settings that can change whether a cluster's image policies pass a pinned image. */
export function hashVerdictSettings(
  config: Config,
  cluster: ClusterConfig,
  hash: HashPort,
): string {
  // Unlike the rest of `registries`, a copy's origin decides whose signatures count, and which of
  // them a block list sees.
  const copies = config.registries.copies?.map(({ prefix, origin }) => `${prefix} ${origin}`).sort()
  return hashJson(
    selectCompared({ ...toHashed(config, cluster), copies }, '', WITHOUT_VERDICT),
    hash,
  )
}

function selectCompared(value: unknown, prefix: string, leftOut: ReadonlySet<string>): unknown {
  // A checkout on Windows has other line ends in its PEM files.
  if (typeof value === 'string') return value.replaceAll('\r', '')
  if (Array.isArray(value)) return value.map((each) => selectCompared(each, prefix, leftOut))
  if (!isRecord(value)) return value
  return Object.fromEntries(
    Object.entries(value)
      .filter(([key]) => !leftOut.has(prefix + key))
      .map(([key, each]) => [key, selectCompared(each, `${prefix}${key}.`, leftOut)]),
  )
}

/**
 * A hash of the cluster's caller credentials and its main admission settings. Functions report it
 * as `config`.
 */
export function hashAccess(config: Config, cluster: ClusterConfig, hash: HashPort): string {
  const { tokens, bearer, cidrs, mtls, notAfter, pin = 'pods', limits, imageReview, api } = cluster
  const { outcomes, registries, revocation, http, policyBundle } = config
  const { noReferrersApi } = registries
  const settings = [
    { tokens, bearer, cidrs, mtls, notAfter, pin, limits },
    { reviewed: imageReview && (imageReview.policies ?? true), api: api?.server },
    { ...CONSTANT.config, onMissing: outcomes.onMissing, revocation, http, noReferrersApi },
    [registries.allow, registries.plainHttp, registries.mirrors, registries.credentials],
    [policyBundle?.onUnavailable, policyBundle?.minSequence],
  ]
  return hashJson(settings, hash)
}

function hashJson(settings: unknown, hash: HashPort): string {
  const text = canonicalJson(JSON.parse(JSON.stringify(settings)))
  return toHex(hash.sha256(utf8(text))).slice(0, 12)
}
