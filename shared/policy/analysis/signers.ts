import { isDefaultDeny, namesMaker, type SignerPlace, type SignerSetting } from '../default-deny.ts'
import { selectorKey } from '../selector.ts'
import type { CompiledPolicy } from '../types.ts'
import { selectsByLabels } from '../url-hashes.ts'
import { type EvidenceCall, findCalls } from './evidence.ts'
import { isBlocked } from './signature-counts.ts'

const known = new WeakMap<CompiledPolicy, EvidenceCall[]>()

/**
 * True for a cluster-wide image policy that verifies a signature, or an attestation that names the
 * image's maker, with an attestor which it does not block. This reads only the policy's text.
 * Whether a verification counts for a default-deny policy is decided for each image, in
 * `policy/required-signatures.ts`.
 */
export function namesSigner(policy: CompiledPolicy): boolean {
  return policy.kind === 'ImageValidatingPolicy' && verifiesSigner(policy)
}

/** True for a namespaced image policy that would name a signer if it were cluster-wide. */
export function isNamespacedSigner(policy: CompiledPolicy): boolean {
  return policy.kind === 'NamespacedImageValidatingPolicy' && verifiesSigner(policy)
}

/** Like `namesSigner`, but any attestation will do, such as a scan. Default deny does not count that. */
export function verifiesAnything(policy: CompiledPolicy): boolean {
  return policy.kind === 'ImageValidatingPolicy' && listUnblockedCalls(policy).length > 0
}

function verifiesSigner(policy: CompiledPolicy): boolean {
  return listUnblockedCalls(policy).some(
    ({ attestation }) => !attestation || namesMaker(policy, attestation.name),
  )
}

function listUnblockedCalls(policy: CompiledPolicy): EvidenceCall[] {
  const calls =
    known.get(policy) ??
    findCalls(policy).filter(({ attestor }) => !isBlocked(policy, { name: attestor }))
  known.set(policy, calls)
  return calls
}

/** False for a policy that says nothing of who made an image whatever it requires, such as a scan's. */
export function isAboutSigners(policy: CompiledPolicy): boolean {
  return isDefaultDeny(policy) || namesSigner(policy)
}

/**
 * True if a default-deny policy counts this policy as a signer's. Admission, the verified list and
 * the commands all ask here. In another webhook, the functions have to decide its selector themselves,
 * unless it is that of default deny.
 */
export function countsAsSigner(
  policy: CompiledPolicy,
  place: SignerPlace,
  setting: SignerSetting,
): boolean {
  const isUndecided = !place.sharesWebhook && setting.lacksApiLogin && selectsByLabels(policy)
  return (!isUndecided || selectsAlike(policy, place.defaultDeny)) && namesSigner(policy)
}

/** True if the policy has the namespace selector of one of the others. */
export function selectsAlike(policy: CompiledPolicy, others: readonly CompiledPolicy[]): boolean {
  const getKey = (each: CompiledPolicy) => selectorKey(each.matchConstraints.namespaceSelector)
  return others.some((each) => getKey(each) === getKey(policy))
}
