import type { ClusterPolicies, Deployment } from '#functions/deployment/deployment.ts'
import { toHex, utf8 } from '#shared/bytes.ts'
import type { EngineCall, StaleWebhook } from '#shared/engine/types.ts'
import { selectorKey } from '#shared/policy/selector.ts'
import { type CompiledPolicy, policyKey } from '#shared/policy/types.ts'
import {
  describeLabelWebhooks,
  parseUrlHashes,
  selectsByLabels,
  URL_HASH_CHARS,
} from '#shared/policy/url-hashes.ts'
import type { HashPort } from '#shared/ports.ts'

/** What the URL of a stale webhook says. */
export interface StaleUrl extends Pick<EngineCall, 'scope' | 'policies'> {
  /** The segment with the hashes. Webhooks from before `staleWebhooks: evaluate` have none. */
  hashes: string | undefined
  hasUnknownPolicies: boolean
}

/** Tells from a stale webhook's URL what the API server has found out about the namespace. */
export type ReadStaleUrl = (url: StaleUrl) => StaleWebhook

/** Creates the reader for the policies of one cluster. */
export function createStaleUrlReader(
  deployment: Deployment,
  { granted }: ClusterPolicies,
  hash: HashPort,
): ReadStaleUrl {
  const digest = (text: string) => toHex(hash.sha256(utf8(text))).slice(0, URL_HASH_CHARS)
  const policies = deployment.policies.filter(
    (policy) => granted.has(policyKey(policy)) && selectsByLabels(policy),
  )
  const bySelectorHash = new Map(policies.map(getSelector).map((key) => [digest(key), key]))
  const ownLabelWebhooks = digest(describeLabelWebhooks(policies))
  return (url) => {
    if (url.hashes === undefined) return trustNames(url, policies)
    const { selector, labelWebhooks } = parseUrlHashes(url.hashes)
    return {
      selector: bySelectorHash.get(selector),
      hasOtherSelectors: labelWebhooks === ownLabelWebhooks,
    }
  }
}

/**
 * A URL without hashes is trusted as far as under `deny`, so that the switch to `evaluate` denies
 * nothing new: while all its names are known, each policy is taken to have its webhook.
 */
function trustNames(
  { scope, policies: names, hasUnknownPolicies }: StaleUrl,
  policies: readonly CompiledPolicy[],
): StaleWebhook {
  const named = policies.filter(({ name }) => scope === 'ivpol' && names.includes(name))
  const [selector, ...others] = new Set(named.map(getSelector))
  const isTrusted = !hasUnknownPolicies && others.length === 0
  return { selector: isTrusted ? selector : undefined, hasOtherSelectors: isTrusted }
}

function getSelector({ matchConstraints }: CompiledPolicy): string {
  return selectorKey(matchConstraints.namespaceSelector)
}
