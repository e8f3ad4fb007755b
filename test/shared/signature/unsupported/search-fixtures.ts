import {
  createAttestation,
  envelopeBundle,
  type SignedImage,
  toBundleReferrer,
  toBytes,
} from '#cli/emulators/publish/formats.ts'
import { createKmsKeys } from '#shared/signature/keys/kms.ts'
import type { Attestation } from '#shared/signature/types.ts'
import { createVerifier } from '#shared/signature/verify.ts'
import { NO_KMS, NOW, never } from '../setup.ts'
import { inVersion04 } from './cosign-forms.ts'
import { BY_KEY, stage, store } from './setup.ts'

export const { attestor, own, other } = BY_KEY

export const REJECTED = { status: 'rejected' }

export const SCAN = 'https://example.com/scan/v1'

export const scan = { predicateType: SCAN, predicate: {} }

export const verify = (
  image: SignedImage,
  attestation: Attestation = { name: 'a', intoto: SCAN },
) => {
  const kms = createKmsKeys({ port: NO_KMS, now: () => NOW })
  const context = { cluster: 'prod', registry: stage.session(), signal: never() }
  const verifier = createVerifier({ now: () => NOW, kms })
  return verifier.verifyAttestation(stage.resolved(image), attestation, attestor, context)
}

export const attachLater = async (image: SignedImage, signer: typeof own) => {
  const bundle = await envelopeBundle(toBytes(createAttestation(image, scan)), signer)
  // cosign 3 annotates an attestation as a signature, so only its statement tells its type.
  await store(image, { referrer: toBundleReferrer(inVersion04(bundle), 'dsse') })
}
