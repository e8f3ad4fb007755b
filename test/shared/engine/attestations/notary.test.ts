import { describe, expect, test } from 'vitest'
import { pushReferrer } from '#cli/emulators/publish/push.ts'
import { createRegistryClient } from '#shared/registry/client.ts'
import { createKmsKeys } from '#shared/signature/keys/kms.ts'
import { createVerifier } from '#shared/signature/verify.ts'
import { mintEnvelope } from '#test/fakes/notary.ts'
import { askAt, CRL_SIGN, KEY_CERT_SIGN, mint, mintRoot } from '#test/fakes/pki.ts'
import { signNotary } from '#test/fakes/publish.ts'
import { mintCrl } from '#test/fakes/revocation.ts'
import { NO_KMS, type PushedImage, said } from '#test/fakes/world.ts'
import { SIGNATURE_SAYS } from '#test/sentences/signatures.ts'
import { CHAIN, COUNT, layerOf, NOTARY_TYPE, refer, referrer, SBOM, text } from './notary-setup.ts'
import {
  byNotary,
  decide,
  image,
  only,
  policy,
  useWorld,
  validity,
  verdict,
  world,
} from './setup.ts'

useWorld()

const stranger = mintRoot({ validity, keyName: 'stranger' })
const STRANGERS = [mint({ issuer: stranger, validity, keyName: 'stranger' }), stranger]
describe('referrers with Notary Project signatures of their own', () => {
  test('count beside unsigned and untrusted ones, whose payloads are never used', async () => {
    const one = await image()
    await refer(one, referrer({}, { bomFormat: 'evil' }), null)
    await refer(one, referrer({}, { bomFormat: 'evil too' }), STRANGERS)
    await refer(one)
    expect(await verdict(text(), one)).toBe('admitted')
  })

  test.each<{ name: string; prepare: (one: PushedImage) => Promise<unknown>; reason: RegExp }>([
    {
      name: 'that are not there',
      prepare: async () => {},
      reason: /required artifact type sbom\/cyclone-dx not found; /,
    },
    {
      name: 'of another type, which is named',
      prepare: (one) => refer(one, referrer({ artifactType: 'sbom/spdx' })),
      reason: SIGNATURE_SAYS.otherType('sbom/spdx'),
    },
    {
      name: 'without a signature',
      prepare: (one) => refer(one, referrer(), null),
      reason: /it has no Notary Project signature/,
    },
    {
      name: 'by a stranger',
      prepare: (one) => refer(one, referrer(), STRANGERS),
      reason: /no certificate of the chain is in the ca store/,
    },
    {
      name: 'with two layers and no signature',
      prepare: (one) => refer(one, referrer({ layers: [layerOf(SBOM), layerOf({ a: 1 })] }), null),
      reason: /invalid referrer descriptor, must have only one layer/,
    },
    {
      name: 'with the signature of the image only',
      prepare: async (one) => {
        await refer(one, referrer(), null)
        const payload = { targetArtifact: one.descriptor }
        const { envelope, mediaType } = mintEnvelope({ format: 'COSE', chain: CHAIN, payload })
        await pushReferrer(one.target, one.descriptor, {
          artifactType: NOTARY_TYPE,
          layers: [{ mediaType, bytes: envelope }],
        })
      },
      reason: /it has no Notary Project signature/,
    },
  ])('do not count $name', async ({ prepare, reason }) => {
    const one = await image()
    await prepare(one)
    const found = await verdict(text(`${COUNT} > 0`), one)
    expect(found).toMatch(/^Policy built failed: it is false \(image /)
    expect(found).toMatch(reason)
  })

  test('give no payload before they are verified', async () => {
    const one = await image()
    await refer(one)
    const expression =
      'extractPayload(images.containers[0], attestations.sbom).bomFormat == "CycloneDX"'
    expect(await verdict(text(expression), one)).toMatch(
      /^Policy built error: failed to evaluate policy: failed to get payload: referrer attestation payload cannot be fetch before/,
    )
  })
})

describe('with no word about revocation', () => {
  const ca = mintRoot({ validity, keyName: 'revoking', usages: [KEY_CERT_SIGN, CRL_SIGN] })
  const leafAt = (keyName: string, host = 'crl.example.com') =>
    mint({ issuer: ca, validity, keyName, extra: askAt({ crl: [`http://${host}/`] }) })
  const leaves = {
    good: leafAt('good'),
    revoked: leafAt('revoked'),
    private: leafAt('private', 'ca.internal'),
  }
  const list = mintCrl({ issuer: ca, revoked: [{ certificate: leaves.revoked }], update: validity })

  async function live() {
    const now = () => world.clock.now
    const credentials = async () => undefined
    const plainHttpHosts = [world.registry.host]
    const kms = createKmsKeys({ port: NO_KMS, now })
    const revocation = { fetch: async () => new Response(list) }
    return {
      registry: createRegistryClient({ fetch, now, credentials, plainHttpHosts }),
      verifier: createVerifier({ now, kms, revocation }),
    }
  }

  // biome-ignore format: one row per line
  test.each<[keyof typeof leaves, string, RegExp, number?]>([
    ['good', '> 0', /^admitted$/],
    ['revoked', '> 0', /^Policy built failed: .* is revoked/, 403],
    ['revoked', '== 0', /^Policy built error: .* is revoked.* nor as absent/, 403],
    ['private', '> 0', /"ca.internal:80" is not a public host name.* revocation\.allow/, 503],
  ])('a signature under a %s certificate, where the count must be %s', async (name, wanted, says, code) => {
    const one = await image()
    await signNotary(one.target, one.descriptor, [leaves[name], ca])
    const count = 'verifyImageSignatures(images.containers[0], [attestors.notary])'
    const spec = { validationConfigurations: { required: false } }
    const document = policy({ attestors: [byNotary(ca)], ...only(`${count} ${wanted}`), spec })
    const { validated } = await decide(document, one, { live })
    expect(said(validated)).toMatch(says)
    expect(validated.status?.code).toBe(code)
  })
})
