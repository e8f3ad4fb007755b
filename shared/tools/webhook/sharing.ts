import { listNeeds } from '../../policy/analysis/list-needs.ts'
import { createOverlapTest, mayTakeEvidence } from '../../policy/analysis/own-evidence.ts'
import { deniesBareTags } from '../../policy/bare-tags.ts'
import { denies } from '../../policy/decide.ts'
import { isDefaultDeny } from '../../policy/default-deny.ts'
import { selectorKey } from '../../policy/selector.ts'
import { isOnTrial } from '../../policy/trial.ts'
import { type CompiledPolicy, isImagePolicy } from '../../policy/types.ts'
import { checksImages, getForms, type PolicySource } from './sources.ts'
import type { WebhookOptions } from './types.ts'
import { seesEveryImage } from './verified-list/filter/plan.ts'

// Sharing a webhook saves calls, and must change no verdict. These functions say what keeps
// policies apart although their webhooks would have the same selectors and match conditions.

/**
 * What policies must have in common to share a webhook with match conditions. A webhook's name has a
 * hash of the values in the order in which `getTraits` sets them, so a new member must come last, and
 * be absent where clusters have stored a name without it.
 */
export interface Traits {
  failsOpen: boolean
  /** An overloaded function admits a request only if the whole webhook is on trial. */
  isOnTrial: boolean
  /** The functions rely on a webhook's selector only if all of its policies have written the same. */
  namespaceSelector: string
  // An entry of the verified list has to pass every policy of its webhook. So a policy that only
  // audits, cannot use the list, or keeps every image in an entry would take that away from the others.
  denies?: boolean
  matchConditions?: readonly string[]
  needsFunctions?: boolean
  seesEveryImage?: boolean
  /** A policy that admits bare tags would take the twin for marked Pods away from the others. */
  verifyDigest?: boolean
  /** A block keeps the images of its repositories in an entry, also those that the others exempt. */
  isBlock?: true
}

export function getTraits(
  policy: CompiledPolicy,
  failsOpen: boolean,
  options: WebhookOptions,
): Traits {
  const list = isImagePolicy(policy) ? options.replacements : undefined
  return {
    failsOpen,
    isOnTrial: isOnTrial(policy),
    namespaceSelector: selectorKey(policy.matchConstraints.namespaceSelector),
    ...(list && {
      denies: denies(policy),
      matchConditions: policy.matchConditions.map(({ expression }) => expression.source),
      needsFunctions: listNeeds(policy).length > 0,
      seesEveryImage: seesEveryImage(policy),
    }),
    ...(list?.hasDigestMap && { verifyDigest: policy.verifyDigest }),
    ...(list && policy.isBlock && { isBlock: true }),
  }
}

/**
 * The policies that have to leave `group`, so that no other signer counts for them. A default-deny
 * policy may stay, since it verifies nothing that could count for the others.
 */
export function listNeedingOwnWebhook(group: readonly PolicySource[]): Set<PolicySource> {
  const verifying = group.filter(({ base }) => !isDefaultDeny(base))
  return new Set(selectOverlapping(verifying.filter(mayTrustOthers), verifying))
}

/**
 * True if the signer of another policy in its webhook could satisfy this policy's `required`, and so
 * admit an image that the policy denies in a webhook of its own.
 */
function mayTrustOthers(source: PolicySource): boolean {
  return checksImages(source) && getForms(source).some(mayTakeEvidence)
}

/** Those of `sources` that may share an image with another policy of `others`. */
function selectOverlapping(sources: readonly PolicySource[], others: readonly PolicySource[]) {
  if (sources.length === 0 || others.length === 0) return []
  const overlaps = createOverlapTest(others.map(({ base }) => base))
  return sources.filter(({ base }) => overlaps(base))
}

/** The policies whose parting from `group` could change whether a `required` is satisfied. */
export function listSharingEvidence(group: readonly PolicySource[]): Set<PolicySource> {
  const trusting = group.filter(mayTrustOthers)
  return new Set([...selectOverlapping(trusting, group), ...selectOverlapping(group, trusting)])
}

/**
 * The policies that admit bare tags in a webhook that pins, and so would keep the others of `group`
 * from getting a twin for the digest map. Such a policy stays with them if one relies on another's
 * signers, since parting them would change verdicts.
 */
export function listCostingTwin(
  group: readonly PolicySource[],
  { onMissing }: WebhookOptions,
): PolicySource[] {
  const pinning = group.filter(
    (each) => checksImages(each) && (each.base.mutateDigest || onMissing === 'deny'),
  )
  if (!pinning.some(({ base }) => deniesBareTags(base))) return []
  const sharing = listSharingEvidence(group)
  return pinning.filter((each) => !deniesBareTags(each.base) && !sharing.has(each))
}
