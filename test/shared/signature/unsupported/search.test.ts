import { describe, expect, test } from 'vitest'
import * as der from '#cli/crypto/der.ts'
import { witnessed } from '#cli/emulators/publish/evidence.ts'
import {
  createAttestation,
  createAttestationLayer,
  dsseBundle,
  envelopeBundle,
  type SignedImage,
  toBundleReferrer,
  toBytes,
} from '#cli/emulators/publish/formats.ts'
import { pushReferrer } from '#cli/emulators/publish/push.ts'
import { attest, pushAttestationTag, signImage } from '#cli/emulators/publish/sign.ts'
import { createKmsKeys } from '#shared/signature/keys/kms.ts'
import { createCertificateAttestor } from '#shared/signature/sigstore/attestor.ts'
import type { Attestation } from '#shared/signature/types.ts'
import { createVerifier } from '#shared/signature/verify.ts'
import { type CertificateOptions, type Minted, mint, pemOf } from '#test/fakes/pki.ts'
import { SigstoreWorld } from '#test/fakes/sigstore.ts'
import { NO_KMS, NOW, never } from '../setup.ts'
import { FORMS, inVersion04 } from './cosign-forms.ts'
import {
  BY_CA,
  BY_KEY,
  intermediate,
  notSupported,
  otherRoot,
  root,
  signerOf,
  stage,
  store,
  useRegistry,
  validity,
} from './setup.ts'

useRegistry()

const { attestor, own, other } = BY_KEY
const laterBundle = FORMS[0]!
const REJECTED = { status: 'rejected' }

describe('a signature in a form that is not supported', () => {
  test("is inconclusive if it is by the attestor's key, and rejected if not", async () => {
    const image = await stage.image()
    await store(image, await laterBundle.make(image, other))
    expect(await stage.verify(image, attestor)).toMatchObject(REJECTED)
    await store(image, await laterBundle.make(image, own))
    expect(await stage.verify(image, attestor)).toMatchObject(notSupported(laterBundle.says))
  })

  test('is rejected if it only names the key that it can be shown not to be by', async () => {
    const image = await stage.image()
    await store(image, await laterBundle.make(image, { ...other, hint: own.hint }))
    expect(await stage.verify(image, attestor)).toMatchObject(REJECTED)
  })

  test('gives way to a failed call, which may hide a valid signature', async () => {
    const image = await stage.image()
    await store(image, await FORMS.find(({ name }) => name.startsWith('a tag'))!.make(image, own))
    const [valid] = await signImage(stage.target, image, [own], 'dsse')
    const on = new RegExp(valid!.digest)
    const heal = stage.registry.failures.add({ kind: 'wrong-bytes' }, { on })
    const verdict = await stage.verify(image, attestor)
    heal()
    expect(verdict).toMatchObject({ error: { code: 'REGISTRY_DIGEST_MISMATCH' } })
  })

  test('is rejected if its signed annotations are not the required ones', async () => {
    const image = await stage.image()
    const p1363 = FORMS.find(({ says }) => says === 'IEEE P1363')!
    await store(image, await p1363.make({ ...image, annotations: { env: 'test' } }, own))
    const requiring = (env: string) => ({ ...attestor, annotations: { env } })
    expect(await stage.verify(image, requiring('test'))).toMatchObject(notSupported('P1363'))
    expect(await stage.verify(image, requiring('prod'))).toMatchObject(REJECTED)
  })
})

describe("a certificate that Countersign's parser or algorithms do not cover", () => {
  const longSerial = { serial: new Uint8Array(24).fill(1) }
  const changeKey = (members: Uint8Array[]) =>
    members.with(
      6,
      der.sequence(der.sequence(der.oid('1.3.101.113')), der.bits(new Uint8Array(57))),
    )
  describe.each<{ name: string; options: CertificateOptions; says: string }>([
    { name: 'a long serial number', options: longSerial, says: 'a serial number is too long' },
    { name: 'an Ed448 key', options: { change: changeKey }, says: 'Ed448' },
  ])('with $name', ({ options, says }) => {
    const verify = async (layout: 'tag' | 'dsse', issuer: Minted, ...above: Minted[]) => {
      const image = await stage.image()
      const signer = signerOf(mint({ validity, issuer, ...options }), ...above)
      await signImage(stage.target, image, [signer], layout)
      return stage.verify(image, BY_CA.attestor)
    }

    test.each(['tag', 'dsse'] as const)('counts by the CA that it names, as %s', async (layout) => {
      expect(await verify(layout, root)).toMatchObject(notSupported(says))
      expect(await verify(layout, otherRoot)).toMatchObject(REJECTED)
    })

    test('names the CA through its intermediates', async () => {
      expect(await verify('tag', intermediate, intermediate)).toMatchObject(notSupported(says))
      expect(await verify('tag', intermediate)).toMatchObject(REJECTED)
    })
  })
})

test("a signature in an unknown log is inconclusive only if it names the attestor's CA", async () => {
  const world = new SigstoreWorld()
  const trust = { root: JSON.stringify(world.trustedRoot()), ignoreSct: true }
  const company = await createCertificateAttestor({ name: 'company', chain: pemOf(root), trust })
  const image = await stage.image()
  const sign = (signer: typeof own) =>
    signImage(stage.target, image, [witnessed(signer, world, { rekor: 'unknown' })], 'dsse')
  await sign(BY_CA.other)
  expect(await stage.verify(image, company)).toMatchObject(REJECTED)
  await sign(BY_CA.own)
  expect(await stage.verify(image, company)).toMatchObject({
    error: { code: 'SIGNATURE_LOG_UNKNOWN' },
  })
})

describe('an attestation in a form that is not supported', () => {
  const SCAN = 'https://example.com/scan/v1'
  const scan = { predicateType: SCAN, predicate: {} }
  const verify = (image: SignedImage, attestation: Attestation = { name: 'a', intoto: SCAN }) => {
    const kms = createKmsKeys({ port: NO_KMS, now: () => NOW })
    const context = { cluster: 'prod', registry: stage.session(), signal: never() }
    const verifier = createVerifier({ now: () => NOW, kms })
    return verifier.verifyAttestation(stage.resolved(image), attestation, attestor, context)
  }
  const attachLater = async (image: SignedImage, signer: typeof own) => {
    const bundle = await envelopeBundle(toBytes(createAttestation(image, scan)), signer)
    // cosign 3 annotates an attestation as a signature, so only its statement tells its type.
    await store(image, { referrer: toBundleReferrer(inVersion04(bundle), 'dsse') })
  }

  test("is inconclusive only if it is the attestor's", async () => {
    const image = await stage.image()
    await attachLater(image, other)
    expect(await verify(image)).toMatchObject(REJECTED)
    await attachLater(image, own)
    expect(await verify(image)).toMatchObject(notSupported('v0.4'))
  })

  test('is no image signature, and no attestation of another type', async () => {
    const image = await stage.image()
    await attachLater(image, own)
    expect(await stage.verify(image, attestor)).toMatchObject(REJECTED)
    expect(await verify(image, { name: 'a', intoto: `${SCAN}0` })).toMatchObject(REJECTED)
  })

  test('is not what an unsupported image signature is taken for', async () => {
    const image = await stage.image()
    await store(image, {
      referrer: toBundleReferrer(inVersion04(await dsseBundle(image, own)), 'dsse'),
    })
    expect(await verify(image)).toMatchObject(REJECTED)
  })

  test('leaves a valid one verified, but may be newer than its payload', async () => {
    const image = await stage.image()
    await attest(stage.target, image, own, { ...scan, layout: 'tag' })
    await attachLater(image, own)
    expect(await verify(image)).toMatchObject({
      status: 'verified',
      unread: { code: 'SIGNATURE_UNSUPPORTED' },
    })
  })

  test.each([
    { by: 'the attestor', signer: own, verdict: notSupported('Statement/v2') },
    { by: 'somebody else', signer: other, verdict: REJECTED },
  ])('under the .att tag is told apart if it is by $by', async ({ signer, verdict }) => {
    const image = await stage.image()
    const statement = { _type: 'https://in-toto.io/Statement/v2' }
    const layer = await createAttestationLayer(image, signer, { ...scan, statement })
    await pushAttestationTag(stage.target, image.descriptor.digest, [layer])
    expect(await verify(image)).toMatchObject(verdict)
  })

  test.each([
    { by: 'the attestor', signer: own, verdict: notSupported('only one layer, but has 2') },
    { by: 'somebody else', signer: other, verdict: REJECTED },
  ])(
    'as a referrer with two layers is told apart if $by signed it',
    async ({ signer, verdict }) => {
      const image = await stage.image()
      const artifactType = 'application/vnd.example.sbom'
      const layers = ['a', 'b'].map((text) => ({
        mediaType: 'text/plain',
        bytes: Buffer.from(text),
      }))
      const descriptor = await pushReferrer(stage.target, image.descriptor, {
        artifactType,
        layers,
      })
      await signImage(stage.target, { ...image, descriptor }, [signer], 'tag')
      expect(await verify(image, { name: 'a', referrer: artifactType })).toMatchObject(verdict)
    },
  )
})
