import { AdmissionError } from '../../errors.ts'
import type { SignedContent } from '../content.ts'
import type { CheckStep } from '../types.ts'
import type { BundleVerdict, SigstoreSigner, Trust } from './types.ts'
import { verifyBundle, verifyLayer } from './verify.ts'

/**
 * Verifies signed content with the evidence of its Sigstore bundle or layer; `Expectation`
 * describes the parameters. Works offline and never throws: errors are `inconclusive`.
 */
export async function checkSigstore(
  content: SignedContent,
  signer: SigstoreSigner,
  trust: Trust,
  now: number,
  note?: (step: CheckStep) => void,
): Promise<BundleVerdict> {
  const { bundle, layer } = content
  const wanted = { trust, signer, now, note }
  if (bundle !== undefined) {
    return verifyBundle(bundle, { artifact: bundle.artifact, ...wanted })
  }
  if (layer !== undefined) return verifyLayer(content, layer, wanted)
  const error = new AdmissionError('INTERNAL', 'a signature without verification material')
  return { status: 'inconclusive', error }
}
