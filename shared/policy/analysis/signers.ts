import { IN_OTHER_WEBHOOK, namesMaker, type SignerSetting } from '../default-deny.ts'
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
export function namesSigner(policy: CompiledPolicy, setting: SignerSetting = {}): boolean {
  if (policy.kind !== 'ImageValidatingPolicy') return false
  const calls =
    known.get(policy) ??
    findCalls(policy).filter(({ attestor }) => !isBlocked(policy, { name: attestor }))
  known.set(policy, calls)
  return calls.some(
    ({ attestation }) => !attestation || namesMaker(policy, attestation.name, setting),
  )
}

/** True for a signer's policy that counts for a default-deny policy without sharing its webhook. */
export function countsFromOtherWebhook(
  policy: CompiledPolicy,
  { lacksApiLogin }: SignerSetting,
): boolean {
  return namesSigner(policy, IN_OTHER_WEBHOOK) && !(lacksApiLogin && selectsByLabels(policy))
}
