import type { AttestorDraft } from '../types.ts'

/** True if an attestor calls AWS Signer. A file of its own, as a function asks this at its start. */
export function asksAwsSigner(attestor: AttestorDraft): boolean {
  if (attestor.kind !== 'notary' || attestor.revocation === undefined) return false
  return attestor.trustedIdentities?.some((each) => each.startsWith('arn:')) ?? false
}
