import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { witnessed } from '#cli/emulators/publish/evidence.ts'
import { createAttestationLayer, toBytes } from '#cli/emulators/publish/formats.ts'
import { type PushedReferrer, pushReferrer } from '#cli/emulators/publish/push.ts'
import { pushAttestationTag } from '#cli/emulators/publish/sign.ts'
import { utf8 } from '#shared/bytes.ts'
import type { Descriptor } from '#shared/registry/types.ts'
import { createCosignKeyAttestor } from '#shared/signature/attestor.ts'
import { CREATED_ANNOTATION, EMPTY_TYPE } from '#shared/signature/layouts/referrer.ts'
import { createNotaryAttestor } from '#shared/signature/notary/attestor.ts'
import { NOTARY_TYPE } from '#shared/signature/notary/image.ts'
import { mintEnvelope } from '#test/fakes/notary.ts'
import { pemOf as certificatePem, mint } from '#test/fakes/pki.ts'
import { SIGNED_AT, SigstoreWorld } from '#test/fakes/sigstore.ts'
import { keyPair, NOW, openStage, pemOf, type Stage } from '../setup.ts'
import {
  attested,
  day,
  nameIn,
  ours,
  pushScans,
  requestsFor,
  type Scan,
  theirs,
  verifyScans,
} from './setup.ts'

let stage: Stage
beforeAll(async () => {
  stage = await openStage()
})
afterAll(() => stage.close())

const nightly = (count: number): Scan[] =>
  Array.from({ length: count }, (_, at) => ({ name: 'old', scanned: at + 1, created: at + 1 }))

describe('of several attestations the newest gives the payload', () => {
  test.each<{ name: string; bundles?: Scan[]; layers?: Scan[]; downloads: number }>([
    {
      name: 'wherever it is listed',
      bundles: [...nightly(2), { name: 'newest', scanned: 9, created: 9 }, ...nightly(4).slice(2)],
      downloads: 1,
    },
    {
      name: 'by its manifest if it has no time',
      bundles: [
        { name: 'newest', created: 9 },
        { name: 'old', created: 1 },
      ],
      downloads: 1,
    },
    {
      name: 'by its own time if no manifest has one',
      bundles: [
        { name: 'newest', scanned: 9 },
        { name: 'old', scanned: 1 },
      ],
      downloads: 2,
    },
    {
      name: 'by its manifest if the scan is the same',
      bundles: [
        { name: 'newest', scanned: 1, created: 9 },
        { name: 'old', scanned: 1, created: 2 },
      ],
      downloads: 2,
    },
    {
      name: 'although an old one was pushed again',
      bundles: [
        { name: 'newest', scanned: 9, created: 9 },
        { name: 'old', scanned: 1, created: 20 },
      ],
      downloads: 2,
    },
    {
      name: 'although a stranger has pushed a newer one',
      bundles: [
        { name: 'newest', scanned: 2, created: 2 },
        { name: 'old', scanned: 9, created: 9, by: theirs },
      ],
      downloads: 2,
    },
    {
      name: 'although all manifests have one fixed date',
      bundles: [
        { name: 'newest', scanned: 9, created: 1 },
        { name: 'old', scanned: 5, created: 1 },
      ],
      downloads: 2,
    },
    {
      name: 'in a tag whose layers are out of turn',
      layers: [
        { name: 'newest', scanned: 9 },
        { name: 'old', scanned: 1 },
      ],
      downloads: 2,
    },
    {
      name: 'in a tag without times, by its place',
      layers: [{ name: 'old' }, { name: 'newest' }],
      downloads: 1,
    },
    {
      name: 'in a tag beside an older bundle',
      bundles: nightly(1),
      layers: [{ name: 'newest', scanned: 9 }],
      downloads: 2,
    },
    {
      name: 'in a bundle beside an older tag',
      bundles: [{ name: 'newest', scanned: 9 }],
      layers: nightly(1),
      downloads: 2,
    },
  ])('$name', async ({ bundles = [], layers = [], downloads }) => {
    const image = await stage.image()
    await pushScans(stage, image, bundles)
    const made = await Promise.all(
      layers.map((scan) => createAttestationLayer(image, ours, attested(scan))),
    )
    if (made.length > 0) await pushAttestationTag(stage.target, image.descriptor.digest, made)
    expect(nameIn(await verifyScans(stage, image))).toBe('newest')
    expect(requestsFor(stage, 'blobs')).toBe(downloads)
  })

  const sigstore = new SigstoreWorld()
  const logged = (hours: number) =>
    witnessed(ours, sigstore, { entry: { integratedTime: SIGNED_AT + hours * 3600 } })
  test.each<{ name: string; scans: Scan[] }>([
    {
      name: 'by its log entry',
      scans: [
        { name: 'newest', by: logged(2), created: 300 },
        { name: 'old', by: logged(1), created: 301 },
      ],
    },
    {
      name: 'although an old one was logged again',
      scans: [
        { name: 'newest', scanned: 9, by: logged(1) },
        { name: 'old', scanned: 1, by: logged(2) },
      ],
    },
    {
      name: 'although an old one is dated after its log entry',
      scans: [
        { name: 'newest', by: logged(2) },
        { name: 'old', scanned: 900, by: logged(1) },
      ],
    },
  ])('$name', async ({ scans }) => {
    const image = await stage.image()
    await pushScans(stage, image, scans)
    const attestor = await createCosignKeyAttestor({
      name: 'a',
      data: pemOf(keyPair('P-256').publicKey),
      trust: { root: JSON.stringify(sigstore.trustedRoot()) },
    })
    expect(nameIn(await verifyScans(stage, image, { attestor }))).toBe('newest')
  })

  test('and no other gives it while the newest cannot be read', async () => {
    const image = await stage.image()
    await pushScans(stage, image, nightly(2))
    const heal = stage.registry.failures.add(
      { kind: 'status', status: 403 },
      { on: /blobs/, times: 1 },
    )
    const found = await verifyScans(stage, image)
    heal()
    expect(found).toMatchObject({ status: 'verified', unread: { code: 'REGISTRY_UNAUTHORIZED' } })
  })
})

describe.each(['bundles', 'layers'] as const)('of two %s, one has lost its blob', (layout) => {
  const scans = [
    { name: 'old', scanned: 1, created: 1 },
    { name: 'newest', scanned: 9, created: 9 },
  ]
  async function without(lost: number) {
    const image = await stage.image()
    if (layout === 'bundles') await pushScans(stage, image, scans)
    else {
      const layers = scans.map((scan) => createAttestationLayer(image, ours, attested(scan)))
      await pushAttestationTag(stage.target, image.descriptor.digest, await Promise.all(layers))
    }
    const { blobs } = stage.registry.repositories.get(stage.target.repository)!
    const envelopes = [...blobs].filter(([, bytes]) => bytes.includes('payloadType'))
    blobs.delete(envelopes.slice(-2)[lost]![0])
    return verifyScans(stage, image)
  }

  test('the older one gives no payload if the newest is lost', async () => {
    const unread = { code: 'REGISTRY_NOT_FOUND' }
    expect(await without(1)).toMatchObject({ status: 'verified', unread })
  })

  test('the newest gives the payload if the older one is lost', async () => {
    expect(nameIn(await without(0))).toBe('newest')
  })
})

describe('referrers with Notary Project signatures', () => {
  const signer = mint({ validity: [new Date(NOW - 1000), new Date(NOW + 1000)] })

  test.each<{ name: string; listed?: string; signature?: Partial<PushedReferrer> }>([
    { name: 'listed as what they are' },
    { name: 'listed as the empty config', listed: EMPTY_TYPE },
    { name: 'listed as an image config', listed: 'application/vnd.oci.image.config.v1+json' },
    { name: 'listed as an unknown config', listed: 'application/vnd.unknown.config.v1+json' },
    {
      name: 'whose own type is a placeholder',
      signature: {
        artifactType: EMPTY_TYPE,
        config: { mediaType: NOTARY_TYPE, bytes: utf8('{}') },
      },
    },
  ])('$name count, and the newest gives the payload', async ({ listed, signature }) => {
    const bare = await openStage({ referrersApi: false })
    const image = await bare.image()
    const push = (subject: Descriptor, referrer: PushedReferrer) =>
      pushReferrer(bare.target, subject, {
        ...referrer,
        ...(listed && { fallbackArtifactType: listed }),
      })
    for (const [name, created] of [
      ['old', 1],
      ['newest', 3],
      ['older', 2],
    ] as const) {
      const targetArtifact = await push(image.descriptor, {
        artifactType: 'sbom/cyclone-dx',
        layers: [{ mediaType: 'application/json', bytes: toBytes({ name }) }],
        annotations: { [CREATED_ANNOTATION]: day(created) },
      })
      const made = mintEnvelope({ format: 'JWS', chain: [signer], payload: { targetArtifact } })
      const layers = [{ mediaType: made.mediaType, bytes: made.envelope }]
      await push(targetArtifact, { artifactType: NOTARY_TYPE, layers, ...signature })
    }
    const attestor = await createNotaryAttestor({ name: 'n', certs: certificatePem(signer) })
    const found = await verifyScans(bare, image, {
      attestor,
      attestation: { name: 'a', referrer: 'sbom/cyclone-dx' },
    })
    await bare.close()
    expect(nameIn(found)).toBe('newest')
  })
})
