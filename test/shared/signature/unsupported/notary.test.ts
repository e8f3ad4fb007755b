import { createHash } from 'node:crypto'
import { expect, test } from 'vitest'
import type { SignedImage } from '#cli/emulators/publish/formats.ts'
import type { PushedLayer } from '#cli/emulators/publish/push.ts'
import { createNotaryAttestor } from '#shared/signature/notary/attestor.ts'
import { NOTARY_TYPE } from '#shared/signature/notary/image.ts'
import { type EnvelopeOptions, mintEnvelope } from '#test/fakes/notary.ts'
import { type Minted, mint, NOTARY_NAME, pemOf } from '#test/fakes/pki.ts'
import { describeVariants, oneIn } from '#test/runner/variants.ts'
import {
  leaf,
  notSupported,
  otherLeaf,
  otherRoot,
  root,
  stage,
  store,
  useRegistry,
  validity,
} from './setup.ts'

useRegistry()

const attestor = await createNotaryAttestor({
  name: 'notary',
  certs: pemOf(root),
  trustedIdentities: ['x509.subject: C=US, ST=WA, O=Example, CN=signer'],
})
const colleague = mint({ validity, issuer: root, subject: NOTARY_NAME('colleague') })
const SCHEME = 'io.cncf.notary.signingScheme'
const PLUGIN = 'io.cncf.notary.verificationPlugin'
const REJECTED = { status: 'rejected' }

interface Form extends Partial<EnvelopeOptions> {
  layers?: (layer: PushedLayer) => PushedLayer[]
  /** The image that the payload names, if not the one that the signature is attached to. */
  about?: SignedImage
}

async function attach(image: SignedImage, chain: Minted[], form: Form = {}) {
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

const WITH_PLUGIN = { signed: { [PLUGIN]: 'com.example.hsm', crit: [SCHEME, PLUGIN] } }

describeVariants<Form & { name: string; says: string }>(
  [
    { name: 'a plugin', says: 'verification plugin "com.example.hsm"', ...WITH_PLUGIN },
    { name: 'a plugin in COSE', says: '"com.example.hsm"', ...WITH_PLUGIN, format: 'COSE' },
    {
      name: 'an unknown critical attribute',
      says: 'critical attribute "com.example.region" is not supported',
      signed: { 'com.example.region': 'eu', crit: [SCHEME, 'com.example.region'] },
    },
    {
      name: 'an unknown algorithm',
      says: 'JWS algorithm "ML-DSA-65"',
      signed: { alg: 'ML-DSA-65' },
    },
    { name: 'an unknown algorithm in COSE', says: '-49', signed: { alg: -49 }, format: 'COSE' },
    { name: 'an unknown scheme', says: '"notary.pgp"', signed: { [SCHEME]: 'notary.pgp' } },
    { name: 'a later payload type', says: '"application/v2"', signed: { cty: 'application/v2' } },
  ],
  oneIn(2),
)('a Notary signature with $name', ({ name: _, says, ...form }) => {
  test('is inconclusive only for a trusted signer and this image, and a valid one wins', async () => {
    const image = await stage.image()
    await attach(image, [otherLeaf, otherRoot], form)
    await attach(image, [colleague, root], form)
    await attach(image, [leaf, root], { ...form, about: await stage.image() })
    expect(await stage.verify(image, attestor)).toMatchObject(REJECTED)
    await attach(image, [leaf, root], form)
    expect(await stage.verify(image, attestor)).toMatchObject(notSupported(says))
    await attach(image, [leaf, root])
    expect(await stage.verify(image, attestor)).toMatchObject({ status: 'verified' })
  })
})

test.each<Form & { name: string; says: string }>([
  {
    name: 'an envelope of an unknown type',
    says: 'the envelope is "application/pkcs7-signature"',
    layers: () => [{ mediaType: 'application/pkcs7-signature', bytes: Buffer.from('0...') }],
  },
  { name: 'a manifest with two layers', says: 'exactly one layer', layers: (one) => [one, one] },
])('$name is inconclusive only if its manifest names the CA', async ({ says, ...form }) => {
  const image = await stage.image()
  await attach(image, [otherLeaf, otherRoot], form)
  expect(await stage.verify(image, attestor)).toMatchObject(REJECTED)
  await attach(image, [leaf, root], form)
  expect(await stage.verify(image, attestor)).toMatchObject(notSupported(says))
})

test.each([
  { name: 'a short key', options: { spec: 'RSA 1024' }, says: 'an RSA key of 1024 bits' },
  { name: 'a signature over SHA-1', options: { hash: 'sha1' }, says: 'SHA-1' },
  { name: 'a long serial number', options: { serial: new Uint8Array(24).fill(1) }, says: 'serial' },
] as const)(
  'a Notary certificate with $name is told apart by its CA',
  async ({ options, says }) => {
    const image = await stage.image()
    await attach(image, [mint({ validity, issuer: otherRoot, ...options }), otherRoot])
    expect(await stage.verify(image, attestor)).toMatchObject(REJECTED)
    await attach(image, [mint({ validity, issuer: root, ...options }), root])
    expect(await stage.verify(image, attestor)).toMatchObject(notSupported(says))
  },
)

test('unsupported signatures of others use up no more of the ten attempts than any other', async () => {
  const image = await stage.image()
  for (let day = 10; day < 20; day++) {
    const signed = {
      ...WITH_PLUGIN.signed,
      'io.cncf.notary.signingTime': `2026-01-${day}T00:00:00Z`,
    }
    await attach(image, [otherLeaf, otherRoot], { signed })
  }
  expect(await stage.verify(image, attestor)).toMatchObject(REJECTED)
})
