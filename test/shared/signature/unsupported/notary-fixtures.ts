import { createHash } from 'node:crypto'
import type { SignedImage } from '#cli/emulators/publish/formats.ts'
import type { PushedLayer } from '#cli/emulators/publish/push.ts'
import { createNotaryAttestor } from '#shared/signature/notary/attestor.ts'
import { NOTARY_TYPE } from '#shared/signature/notary/image.ts'
import { type EnvelopeOptions, mintEnvelope } from '#test/fakes/notary.ts'
import { type Minted, pemOf } from '#test/fakes/pki.ts'
import { root, store } from './setup.ts'

export const attestor = await createNotaryAttestor({
  name: 'notary',
  certs: pemOf(root),
  trustedIdentities: ['x509.subject: C=US, ST=WA, O=Example, CN=signer'],
})

export const SCHEME = 'io.cncf.notary.signingScheme'

const PLUGIN = 'io.cncf.notary.verificationPlugin'

export const REJECTED = { status: 'rejected' }

export interface Form extends Partial<EnvelopeOptions> {
  layers?: (layer: PushedLayer) => PushedLayer[]
  /** The image that the payload names, if not the one that the signature is attached to. */
  about?: SignedImage
}

export async function attach(image: SignedImage, chain: Minted[], form: Form = {}) {
  const { layers = (layer) => [layer], about = image, ...options } = form
  const payload = { targetArtifact: about.descriptor }
  const { envelope, mediaType } = mintEnvelope({ format: 'JWS', chain, payload, ...options })
  const thumbprints = chain.map(({ der }) => createHash('sha256').update(der).digest('hex'))
  const referrer = {
    artifactType: NOTARY_TYPE,
    layers: layers({ mediaType, bytes: envelope }),
    annotations: { 'io.cncf.notary.x509chain.thumbprint#S256': JSON.stringify(thumbprints) },
  }
  await store(image, { referrer })
}

export const WITH_PLUGIN = { signed: { [PLUGIN]: 'com.example.hsm', crit: [SCHEME, PLUGIN] } }
