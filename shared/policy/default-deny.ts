import type { Node } from '../cel/ast.ts'
import { getChildren } from '../cel/tree.ts'
import { denies } from './decide.ts'
import { COUNTS } from './host-functions.ts'
import type { CompiledPolicy } from './types.ts'

/** The annotation of a policy that lists the attestations which say who made an image. */
export const SIGNER_ANNOTATION = 'countersign.dev/signer'

/** What decides which policies count as signers in a cluster, as its calls and webhook options have it. */
export interface SignerSetting {
  /** The functions cannot read a namespace's labels, so only a webhook can select by them. */
  lacksApiLogin?: boolean | undefined
}

/** Derives the setting from a cluster's config. */
export function getSignerSetting(cluster: {
  name: string
  api?: unknown
  isApiSimulated?: boolean | undefined
}): SignerSetting {
  return { lacksApiLogin: cluster.api === undefined || cluster.isApiSimulated === true }
}

/** Where a policy is, as seen from a default-deny policy. */
export interface SignerPlace {
  sharesWebhook: boolean
  /** The default-deny policies, whose namespace selector their webhook has applied. */
  defaultDeny: readonly CompiledPolicy[]
}

/**
 * True if what `signer` verifies may count for a default-deny policy. For one that denies, the
 * signer's policy has to deny too. One that does not deny foretells what it will do once all deny.
 */
export function countsFor(defaultDeny: CompiledPolicy, signer: CompiledPolicy): boolean {
  return (
    signer.kind === 'ImageValidatingPolicy' &&
    (denies(signer) || !denies(defaultDeny)) &&
    (signer.admission !== false || defaultDeny.admission === false)
  )
}

/**
 * True if this attestation of the policy can name an image's maker. A scanner attests whatever is
 * pushed, so an attestation alone says nothing of that.
 */
export function namesMaker({ signerAttestations }: CompiledPolicy, attestation: string): boolean {
  return signerAttestations?.includes(attestation) === true
}

/** True for the predicate type of SLSA provenance, which says who built an image. */
export function isProvenance(type: string): boolean {
  return type.startsWith('https://slsa.dev/provenance/')
}

const known = new WeakMap<CompiledPolicy, boolean>()

/**
 * True for a cluster-wide image policy that has `required` and calls no verify function. Such a
 * policy passes an image only if a signer's policy has verified it.
 */
export function isDefaultDeny(policy: CompiledPolicy): boolean {
  if (policy.kind !== 'ImageValidatingPolicy' || !policy.required) return false
  const answer = known.get(policy) ?? !callsVerify(policy)
  known.set(policy, answer)
  return answer
}

function callsVerify({ variables, validations }: CompiledPolicy): boolean {
  const calls = (node: Node): boolean =>
    (node.k === 'call' && COUNTS.has(node.fn)) || getChildren(node).some(calls)
  return [...variables, ...validations].some(({ expression }) => calls(expression.ast))
}
