import { describe, expect, test } from 'vitest'
import * as der from '#cli/crypto/der.ts'
import {
  createAttestationLayer,
  dsseBundle,
  toBundleReferrer,
} from '#cli/emulators/publish/formats.ts'
import { pushReferrer } from '#cli/emulators/publish/push.ts'
import { attest, pushAttestationTag, signImage } from '#cli/emulators/publish/sign.ts'
import { type CertificateOptions, type Minted, mint } from '#test/fakes/pki.ts'
import { FORMS, inVersion04 } from './cosign-forms.ts'
import { attachLater, attestor, other, own, REJECTED, scan, verify } from './search-fixtures.ts'
import {
  BY_CA,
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

describe('a signature in a form that is not supported', () => {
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

describe('an attestation in a form that is not supported', () => {
  test("is inconclusive only if it is the attestor's", async () => {
    const image = await stage.image()
    await attachLater(image, other)
    expect(await verify(image)).toMatchObject(REJECTED)
    await attachLater(image, own)
    expect(await verify(image)).toMatchObject(notSupported('v0.4'))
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
