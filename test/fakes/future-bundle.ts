import { envelopeBundle } from '#cli/emulators/publish/formats.ts'
import { pushReferrer } from '#cli/emulators/publish/push.ts'
import { toBundleReferrer } from '#cli/signing/formats.ts'
import { SIGN_PREDICATE } from '#shared/signature/statement.ts'
import type { PushedImage, World } from './world.ts'

/** Pushes an image that the release key has signed in a version of the Sigstore bundle that does not exist yet. */
export async function pushWithFutureBundle(world: World, name: string): Promise<PushedImage> {
  const image = await world.push(name, [])
  const statement = {
    _type: 'https://in-toto.io/Statement/v1',
    subject: [{ digest: { sha256: image.digest.slice('sha256:'.length) } }],
    predicateType: SIGN_PREDICATE,
    predicate: {},
  }
  const bundle = await envelopeBundle(Buffer.from(JSON.stringify(statement)), world.signers.release)
  const future = { ...bundle, mediaType: 'application/vnd.dev.sigstore.bundle.v0.4+json' }
  await pushReferrer(image.target, image.descriptor, toBundleReferrer(future, 'dsse'))
  return image
}
