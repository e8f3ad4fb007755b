import type { SignedContent } from '../../../signature/content.ts'
import { checkSigstore } from '../../../signature/sigstore/attestor.ts'
import { parseSigstoreBundle } from '../../../signature/sigstore/bundle.ts'
import { type CertificateIdentity, readIdentity } from '../../../signature/sigstore/fulcio.ts'
import { readLayerEvidence } from '../../../signature/sigstore/layer.ts'
import { type KeylessSigner, toKeylessSigner } from './attestor.ts'
import type { KeylessTrust } from './trust.ts'

/** Who made one signature, as far as the signature itself can show. */
export type Signature =
  | { kind: 'keyless'; signer: KeylessSigner }
  /** It has no certificate from Fulcio, so only an attestor can tell whose it is. */
  | { kind: 'key' }
  | { kind: 'unverified'; reason: string }

/**
 * Verifies a signature as a keyless attestor would, but for any identity. The name in a
 * certificate that does not verify is never returned: anybody can write one. Throws AdmissionError.
 */
export async function identifySigner(
  content: SignedContent,
  trusts: readonly KeylessTrust[],
  now: number,
): Promise<Signature> {
  if (!hasFulcioCertificate(content)) return { kind: 'key' }
  let furthest = { steps: -1, reason: 'no trusted root is known' }
  for (const { trust, fields } of trusts) {
    let signer: KeylessSigner | undefined
    let steps = 0
    const identity = (certificate: CertificateIdentity) => {
      signer = toKeylessSigner(certificate, fields)
      return { isMatch: signer !== undefined }
    }
    const verdict = await checkSigstore(content, { identity }, trust, now, () => steps++)
    if (verdict.status === 'inconclusive') throw verdict.error
    if (verdict.status === 'verified' && signer !== undefined) return { kind: 'keyless', signer }
    // The root under which most checks passed is the one that the signature was made for.
    if (verdict.status === 'rejected' && steps > furthest.steps)
      furthest = { steps, reason: verdict.reason }
  }
  return { kind: 'unverified', reason: furthest.reason }
}

function hasFulcioCertificate({ bundle, layer }: SignedContent): boolean {
  const evidence = bundle
    ? parseSigstoreBundle(bundle, { entries: false })
    : layer && readLayerEvidence(layer, { certificate: true, entries: false })
  const certificate = evidence?.certificate
  return certificate !== undefined && readIdentity(certificate).issuer !== undefined
}
