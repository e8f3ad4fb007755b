import { afterAll, beforeAll } from 'vitest'
import { localSigner } from '#cli/emulators/publish/evidence.ts'
import {
  envelopeBundle,
  messageBundle,
  type SignedImage,
  signStatement,
  toBundleReferrer,
} from '#cli/emulators/publish/formats.ts'
import { type PushedReferrer, pushReferrer } from '#cli/emulators/publish/push.ts'
import type { Attestor } from '#shared/signature/types.ts'
import { attestorOf, keyPair, openStage, type Stage } from '../../setup.ts'

export type Image = SignedImage & { manifest: Uint8Array }
/** A bundle whose parts a test may replace. */
export type Bundle = {
  dsseEnvelope: { payload: string; payloadType: string; signatures: { sig: string }[] }
  messageSignature: { messageDigest: object; signature: string }
}

export const ours = localSigner(keyPair('P-256').privateKey)

export const OTHER_HEX = 'b'.repeat(64)

export let stage: Stage
/** A registry without the referrers API, whose listing anybody can write. */
export let fallback: Stage
export let attestor: Attestor

/** Registers the hooks that set the exported variables. Each test file calls it once. */
export function useRegistries(): void {
  beforeAll(async () => {
    stage = await openStage()
    fallback = await openStage({ referrersApi: false })
    attestor = await attestorOf(keyPair('P-256').publicKey)
  })
  afterAll(() => Promise.all([stage.close(), fallback.close()]))
}

export const hexOf = (image: SignedImage) => image.descriptor.digest.replace('sha256:', '')
export const bytesOf = (value: object) => Buffer.from(JSON.stringify(value))

export const message = async (image: Image, change: (bundle: Bundle) => object) =>
  change((await messageBundle(image, ours)) as Bundle)
/** A bundle with our signature over this statement. */
export const statement = (change: object) => (image: Image) =>
  envelopeBundle(bytesOf({ ...signStatement(image.descriptor.digest), ...change }), ours)

/** Pushes a bundle without the annotation that says what its statement is. */
export async function push(
  where: Stage,
  image: Image,
  bundle: object,
  changes: Partial<PushedReferrer> = {},
) {
  const artifact = { ...toBundleReferrer(bundle, 'dsse'), annotations: {}, ...changes }
  return pushReferrer(where.target, image.descriptor, artifact)
}
