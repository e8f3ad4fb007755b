import { sha256 } from '../../bytes.ts'
import { MAX_READABLE_NAMES, MAX_WEBHOOK_URL_CHARS } from '../../limits/webhook.ts'
import {
  type CompiledPolicy,
  isImageScope,
  isMutatingScope,
  type PolicyScope,
} from '../../policy/types.ts'
import {
  formatHashedNames,
  formatShortName,
  sortForShortNames,
} from '../../policy/url-short-name.ts'
import type { Entry } from './entries.ts'
import type { Webhook, WebhookOptions } from './types.ts'

/**
 * True if the entry's URL gets a short name. A stale webhook of MutatingPolicies needs its names to
 * find its share.
 */
export function needsShortName(
  { identity: { route }, policies, signers = [] }: Entry,
  { clientConfig: { url, service } }: Webhook,
  { policySet }: WebhookOptions,
): boolean {
  if (isMutatingScope(route)) return false
  if ((url ?? service?.path ?? '').length > MAX_WEBHOOK_URL_CHARS) return true
  // Only the functions of a deployment can expand a short name.
  const isWanted = policySet !== undefined && isImageScope(route)
  return isWanted && policies.length + signers.length > MAX_READABLE_NAMES
}

/** Returns the short name of a webhook with these policies and signers. */
export type Shorten = (
  scope: PolicyScope,
  policies: readonly CompiledPolicy[],
  signers?: readonly CompiledPolicy[],
) => Promise<string>

/** `all` are the cluster's policies. */
export function createShortener(all: readonly CompiledPolicy[]): Shorten {
  const byScope = new Map<PolicyScope, CompiledPolicy[]>()
  return async (scope, policies, signers) => {
    const sorted = byScope.get(scope) ?? sortForShortNames(all, scope)
    byScope.set(scope, sorted)
    const find = (some: readonly CompiledPolicy[]) => {
      const own = new Set(some)
      return sorted.flatMap((policy, place) => (own.has(policy) ? place : []))
    }
    const places = { policies: find(policies), signers: signers && find(signers) }
    const toNames = (some: readonly number[]) => some.flatMap((place) => sorted[place]?.name ?? [])
    const names = {
      policies: toNames(places.policies),
      signers: places.signers && toNames(places.signers),
    }
    return formatShortName(await sha256(formatHashedNames(names)), places)
  }
}
