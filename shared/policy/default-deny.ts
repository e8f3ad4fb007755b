import type { Node } from '../cel/ast.ts'
import { getChildren } from '../cel/tree.ts'
import { denies } from './decide.ts'
import { COUNTS } from './host-functions.ts'
import type { CompiledPolicy } from './types.ts'

/** The annotation of a policy that lists the attestations which say who made an image. */
export const SIGNER_ANNOTATION = 'countersign.dev/signer'

/** What decides which policies count as signers in a cluster, as its calls and webhook options have it. */
export interface SignerSetting {
  /**
   * An attestation counts for default deny only if `SIGNER_ANNOTATION` lists it. With false, a scan
   * counts as a signer, so no caller may get that value by leaving the member out.
   */
  needsSignerAnnotation: boolean
  /** The functions cannot read a namespace's labels, so only a webhook can select by them. */
  lacksApiLogin?: boolean | undefined
}

/**
 * Derives the setting from a cluster's config. The name is required so that `{}`, which would give
 * the older rule, does not compile. A caller without a config takes `LISTED_ATTESTATIONS`.
 */
export function getSignerSetting(cluster: {
  name: string
  needsSignerAnnotation?: boolean | undefined
  api?: unknown
  isApiSimulated?: boolean | undefined
}): SignerSetting {
  return {
    needsSignerAnnotation: cluster.needsSignerAnnotation === true,
    lacksApiLogin: cluster.api === undefined || cluster.isApiSimulated === true,
  }
}

/** The rule of a new project: only a listed attestation names an image's maker. */
export const LISTED_ATTESTATIONS: SignerSetting = { needsSignerAnnotation: true }

/** The rule before `defaults: "0.9"`. It also finds every policy that any config may count. */
export const ANY_ATTESTATION: SignerSetting = { needsSignerAnnotation: false }

/** Where a policy is, as seen from a default-deny policy. */
export interface SignerPlace {
  sharesWebhook: boolean
}

/**
 * Returns the setting that decides which of a policy's attestations count. Releases before 0.9
 * counted nothing in another webhook, so an upgrade must not make a scanner count there.
 */
export function getSettingAt({ sharesWebhook }: SignerPlace, own: SignerSetting): SignerSetting {
  return sharesWebhook ? own : LISTED_ATTESTATIONS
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
export function namesMaker(
  { signerAttestations }: CompiledPolicy,
  attestation: string,
  { needsSignerAnnotation }: SignerSetting,
): boolean {
  return !needsSignerAnnotation || signerAttestations?.includes(attestation) === true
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
