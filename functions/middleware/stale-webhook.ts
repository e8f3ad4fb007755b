import type { Decision } from '#shared/admission/types.ts'
import { toHex, utf8 } from '#shared/bytes.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import {
  type ClusterPolicies,
  type Deployment,
  listOutlines,
} from '#shared/deployment/deployment.ts'
import type { EngineDecision, StaleWebhook } from '#shared/engine/types.ts'
import { AdmissionError } from '#shared/errors.ts'
import { joinShown, MAX_NAMES } from '#shared/listing.ts'
import { AUDIT_NOT_LOADED, AUDIT_STALE_WEBHOOK } from '#shared/policy/decide.ts'
import { selectorKey } from '#shared/policy/selector.ts'
import { POLICY_SCOPES, type PolicyOutline, policyKey } from '#shared/policy/types.ts'
import {
  describeLabelWebhooks,
  parseUrlHashes,
  selectsByLabels,
  URL_HASH_CHARS,
} from '#shared/policy/url-hashes.ts'
import { isShortName } from '#shared/policy/url-short-name.ts'
import type { HashPort } from '#shared/ports.ts'
import { quote } from '#shared/truncate.ts'
import type { CalledUrl } from './webhook-url.ts'

/** No sync writes static webhooks. */
function adviseUpdate({ webhooks }: ClusterConfig): string {
  return webhooks?.flavour === 'static'
    ? 'install the files of `countersign webhooks` on every API server'
    : 'run `countersign sync`'
}

type ReadStaleUrl = (url: CalledUrl) => StaleWebhook

const readers = new WeakMap<ClusterPolicies, ReadStaleUrl>()

/** Tells from a stale webhook's URL what the API server has found out about the namespace. */
export function readStaleUrl(
  url: CalledUrl,
  deployment: Deployment,
  granted: ClusterPolicies,
  hash: HashPort,
): StaleWebhook {
  const read = readers.get(granted) ?? createStaleUrlReader(deployment, granted, hash)
  readers.set(granted, read)
  return read(url)
}

function createStaleUrlReader(
  deployment: Deployment,
  { granted }: ClusterPolicies,
  hash: HashPort,
): ReadStaleUrl {
  const digest = (text: string) => toHex(hash.sha256(utf8(text))).slice(0, URL_HASH_CHARS)
  const policies = listOutlines(deployment).filter(
    (policy) => granted.has(policyKey(policy)) && selectsByLabels(policy),
  )
  const bySelectorHash = new Map(policies.map(getSelector).map((key) => [digest(key), key]))
  const ownLabelWebhooks = digest(describeLabelWebhooks(policies))
  const read: ReadStaleUrl = (url) => {
    if (url.hashes === undefined) return trustNames(url, policies)
    const { selector, labelWebhooks } = parseUrlHashes(url.hashes)
    return {
      selector: bySelectorHash.get(selector),
      hasOtherSelectors: labelWebhooks === ownLabelWebhooks,
    }
  }
  const known = new WeakMap<CalledUrl, StaleWebhook>()
  return (url) => {
    const stale = known.get(url) ?? read(url)
    known.set(url, stale)
    return stale
  }
}

/**
 * Clusters have stored URLs without hashes, and must keep admitting until their sync. While all names
 * of such a URL are known, each policy is taken to have its webhook.
 */
function trustNames(
  { scope, policies: names, unknown }: CalledUrl,
  policies: readonly PolicyOutline[],
): StaleWebhook {
  const named = policies.filter(
    ({ kind, name }) => scope === POLICY_SCOPES[kind] && names.includes(name),
  )
  const [selector, ...others] = new Set(named.map(getSelector))
  const isTrusted = unknown.length === 0 && others.length === 0
  return { selector: isTrusted ? selector : undefined, hasOtherSelectors: isTrusted }
}

function getSelector({ matchConstraints }: PolicyOutline): string {
  return selectorKey(matchConstraints.namespaceSelector)
}

/** The embedded policies may be far older than those that the webhook was generated from. */
export function refuseFallback(): AdmissionError {
  const message =
    'the policy bundle is not available, and the webhooks need other policies than the built-in ones; see the function log'
  return new AdmissionError('POLICY_BUNDLE_UNAVAILABLE', message)
}

/** Adds the warning, audit annotations and log field of a stale webhook. */
export function reportEvaluated(
  decision: EngineDecision,
  unknown: readonly string[],
  cluster: ClusterConfig,
): EngineDecision {
  const { auditAnnotations, record } = reportUnknownPolicies(decision, unknown, cluster)
  // The text is the same for every webhook, so that the API server shows it once.
  const warning = `the webhooks were generated from other policies than the deployed ones: an operator has to finish the deployment, or ${adviseUpdate(cluster)}`
  return {
    ...decision,
    warnings: [...decision.warnings, warning],
    auditAnnotations: { ...auditAnnotations, [AUDIT_STALE_WEBHOOK]: warning },
    record: { ...record, staleWebhook: true },
  }
}

/**
 * Adds a warning about policy names that the cluster does not have, which Kyverno would ignore.
 * `onAllowed` may also turn an admission into a denial.
 */
export function reportUnknownPolicies(
  decision: EngineDecision,
  names: readonly string[],
  cluster: ClusterConfig,
  onAllowed?: (message: string) => Decision,
): EngineDecision {
  if (names.length === 0) return decision
  const listed = names.slice(0, MAX_NAMES).map((name) => quote(name))
  const list = joinShown(listed, names.length)
  const lack = names.every(isShortName)
    ? 'which stands for other policies than this cluster has loaded; an operator has to deploy those'
    : 'but this cluster has no such policy loaded; an operator has to deploy the policy'
  const text = `not evaluated: the webhook URL names ${list}, ${lack}, or ${adviseUpdate(cluster)}`
  const { allowed, status } = (decision.allowed && onAllowed?.(text)) || decision
  return {
    ...decision,
    allowed,
    ...(status && { status }),
    warnings: [...decision.warnings, text],
    auditAnnotations: { ...decision.auditAnnotations, [AUDIT_NOT_LOADED]: text },
    record: { ...decision.record, notLoaded: list },
  }
}
