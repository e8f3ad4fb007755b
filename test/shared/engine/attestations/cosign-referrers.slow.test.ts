import { describe, expect, test } from 'vitest'
import { keylessSigner, witnessed } from '#cli/emulators/publish/evidence.ts'
import { OCI_INDEX, pushManifest } from '#cli/emulators/publish/push.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { ISSUER, LocalSigstore, SUBJECT } from '#cli/emulators/sigstore/authority.ts'
import type { JsonObject } from '#shared/json.ts'
import type { Descriptor } from '#shared/registry/types.ts'
import { IN_TOTO } from '#shared/signature/dsse.ts'
import { CREATED_ANNOTATION } from '#shared/signature/layouts/referrer.ts'
import {
  PROVENANCE,
  pushSignedReferrer,
  type ReferrerOptions,
} from '#test/fakes/signed-referrer.ts'
import {
  callFor,
  type PushedImage,
  patched,
  podWith,
  requestFor,
  START,
  said,
} from '#test/fakes/world.ts'
import { SIGNATURE_SAYS } from '#test/sentences/signatures.ts'
import { byKey, image, only, policy, useWorld, VULN, verdict, world } from './setup.ts'

useWorld()

const sigstore = new LocalSigstore(START / 1000 - 60)
const trustedRoot = { value: JSON.stringify(sigstore.trustedRoot()) }
const KEYLESS = { keyless: { identities: [{ issuer: ISSUER, subject: SUBJECT }] }, trustedRoot }
const COUNT = 'verifyAttestationSignatures(images.containers[0], attestations.a, [attestors.a])'
const NAME = 'extractPayload(images.containers[0], attestations.a).predicate.name'
const READS = `${COUNT} > 0 && ${NAME} == "good"`
const FAILED = /^Policy built failed: it is false \(image /
const UNKNOWN = /^Policy built error: .*could not verify image /
const DOWN = { kind: 'status', status: 500 } as const

function text(expression: string, { type = IN_TOTO, cosign = {}, spec = {} } = {}): string {
  const own = 'keyless' in cosign ? cosign : { ...byKey('release').cosign, ...cosign }
  return policy({
    attestors: [{ name: 'a', cosign: own }],
    attestations: [{ name: 'a', referrer: { type } }],
    ...only(expression),
    spec: { validationConfigurations: { required: false }, ...spec },
  })
}

/** Attaches a statement that the release key has signed, unless the options differ. */
const refer = (one: PushedImage, options: ReferrerOptions = {}, subject = one.descriptor) =>
  pushSignedReferrer(one.target, subject, {
    by: [world.signers.release],
    predicate: { name: 'good' },
    ...options,
  })

const urls = () => world.registry.requests.map(({ url }) => url.replace(/^\/v2\/attested\/\d+/, ''))

/** Mutates on one instance and validates on another, which may ask nobody about signatures. */
async function validateFromSeal(policyText: string, one: PushedImage): Promise<string> {
  const options = { outcomes: { onMissing: 'deny' as const, lifetimeMs: 120_000 } }
  const pod = podWith([one.tagged])
  const mutated = await (await world.engine([policyText], options)).mutate(
    requestFor(pod),
    callFor(),
  )
  world.registry.requests.length = 0
  const fresh = await world.engine([policyText], options)
  return said(await fresh.validate(requestFor(patched(pod, mutated)), callFor()))
}

describe('a referrer that cosign has signed', () => {
  test.each(['tag', 'dsse', 'message', 'oci11'] as const)(
    'counts in layout %s, by a key or keyless, and gives its layer',
    async (layout) => {
      const one = await image()
      await refer(one, { layout, by: [world.signers.release, keylessSigner(sigstore)] })
      expect(await verdict(text(READS), one)).toBe('admitted')
      expect(await verdict(text(READS, { cosign: KEYLESS }), one)).toBe('admitted')
    },
  )

  test('gives the payload of the newest, and never that of an unsigned or foreign one', async () => {
    const one = await image()
    const on = (day: number, name: string) => ({
      annotations: { [CREATED_ANNOTATION]: `2026-02-0${day}T00:00:00Z` },
      predicate: { name },
    })
    await refer(one, on(2, 'good'))
    await refer(one, on(1, 'older'))
    await refer(one, { ...on(3, 'unsigned'), by: [] })
    await refer(one, { ...on(4, 'foreign'), by: [world.signers.other] })
    expect(await verdict(text(READS), one)).toBe('admitted')
  })

  test('is dated by its log entry if its manifest has no time', async () => {
    const one = await image()
    for (const [age, name] of [
      [20, 'old'],
      [10, 'good'],
      [30, 'older'],
    ] as const) {
      const entry = { integratedTime: sigstore.signedAt - age }
      const by = [witnessed(world.signers.release, sigstore, { entry })]
      await refer(one, { by, predicate: { name } })
    }
    const cosign = { trustedRoot, ctlog: {} }
    expect(await verdict(text(READS, { cosign }), one)).toBe('admitted')
  })

  test('is chosen among statements of one artifact type by its predicate type', async () => {
    const one = await image()
    await refer(one, { predicateType: VULN, predicate: { name: 'scan' } })
    expect(await verdict(text(READS, { type: PROVENANCE }), one)).toContain(
      `required predicate type ${PROVENANCE} not found, found ["${VULN}"]`,
    )
    await refer(one)
    expect(await verdict(text(READS, { type: PROVENANCE }), one)).toBe('admitted')
  })

  test('is looked for where the attestor has its signatures, also for the sealed payload', async () => {
    const [one, store] = [await image(), await image()]
    await refer(store, { layout: 'tag' }, one.descriptor)
    const elsewhere = text(READS, { cosign: { source: { repository: store.reference } } })
    expect(await validateFromSeal(elsewhere, one)).toBe('admitted')
    expect(await verdict(text(READS), one)).toMatch(FAILED)
  })

  test.each<[string, (one: PushedImage) => Promise<unknown>, RegExp, object?]>([
    ['is not there', async () => {}, /required artifact type \S+ not found; /],
    ['has another type', (one) => refer(one, { artifactType: 'a/b' }), /found \["a\/b"\]/],
    [
      'has no signature',
      (one) => refer(one, { by: [] }),
      new RegExp(`it has ${SIGNATURE_SAYS.unsignedReferrer.source}`),
    ],
    [
      'is by another key',
      (one) => refer(one, { by: [world.signers.other] }),
      /signature does not match this ECDSA P-256 key/,
    ],
    [
      'is by another identity',
      (one) =>
        refer(one, { by: [keylessSigner(sigstore, { leaf: { issuer: 'https://a.test' } })] }),
      /expected another identity/,
      KEYLESS,
    ],
    [
      'lacks a signed annotation',
      refer,
      new RegExp(`signed ${SIGNATURE_SAYS.otherAnnotation('a', 'nothing', 'b')}`),
      { annotations: { a: 'b' } },
    ],
    [
      'is unsigned beside a signed image',
      async (one) => {
        await refer(one, { by: [] })
        await signImage(one.target, one, [world.signers.release], 'dsse')
      },
      /it has no cosign signature/,
    ],
    [
      'is about another image, and only listed for this one',
      async (one) => {
        const other = await refer(one, {}, (await image()).descriptor)
        const manifests = [{ ...other, artifactType: IN_TOTO }]
        const body = JSON.stringify({ schemaVersion: 2, mediaType: OCI_INDEX, manifests })
        const listing = { status: 200, headers: { 'content-type': OCI_INDEX }, body }
        const on = new RegExp(`/referrers/${one.digest}`)
        world.registry.failures.add({ kind: 'status', ...listing }, { on })
      },
      /referrer has subject "sha256:/,
    ],
  ])('does not count if it %s', async (_, prepare, reason, cosign = {}) => {
    const one = await image()
    await prepare(one)
    const found = await verdict(text(`${COUNT} > 0`, { cosign }), one)
    expect(found).toMatch(FAILED)
    expect(found).toMatch(reason)
  })

  test.each<[string, (referrer: Descriptor, image: string) => string]>([
    ['the referrers of the image', (_, digest) => `/referrers/${digest}`],
    ['its manifest', ({ digest }) => `/manifests/${digest}`],
    ['its own referrers', ({ digest }) => `/referrers/${digest}`],
    ['its signature', () => '/blobs/'],
  ])('passes no block list if %s cannot be read', async (_, path) => {
    const one = await image()
    world.registry.failures.add(DOWN, {
      on: new RegExp(`GET .*${path(await refer(one), one.digest)}`),
    })
    expect(await verdict(text(`${COUNT} == 0`), one)).toMatch(UNKNOWN)
  })

  test('passes no block list if its log is unknown', async () => {
    const one = await image()
    await refer(one, { by: [keylessSigner(sigstore, { rekor: 'unknown' })] })
    const found = await verdict(text(`${COUNT} == 0`, { cosign: KEYLESS }), one)
    expect(found).toMatch(/^Policy built error: .*unknown transparency log/)
  })

  test('takes one blob from a seal, and no call from the cache', async () => {
    const one = await image()
    await refer(one)
    expect(await validateFromSeal(text(READS), one)).toBe('admitted')
    expect(urls()).toEqual([expect.stringMatching(/^\/blobs\//)])
    const engine = await world.engine([text(READS)])
    const validate = () => engine.validate(requestFor(podWith([one.pinned])), callFor())
    await validate()
    world.registry.requests.length = 0
    expect([said(await validate()), urls()]).toEqual(['admitted', []])
  })
})

describe('an index whose platforms have the referrers', () => {
  type Entry = Descriptor & JsonObject

  /** An index of two platforms, in a repository that has more images. */
  async function pushIndex(
    change: (entries: Entry[]) => JsonObject = (manifests) => ({ manifests }),
  ) {
    const one = await image()
    const entries: Entry[] = []
    for (const architecture of ['amd64', 'arm64']) {
      const config = { mediaType: 'a/b', digest: one.digest, size: architecture.length }
      const body = { schemaVersion: 2, mediaType: one.descriptor.mediaType, config, layers: [] }
      const pushed = await pushManifest(one.target, { ...body, annotations: { architecture } })
      entries.push({ ...pushed, platform: { os: 'linux', architecture } } as Entry)
    }
    const body = { schemaVersion: 2, mediaType: OCI_INDEX, ...change(entries) }
    const descriptor = await pushManifest(one.target, body, { tag: '1.0' })
    return { index: { ...one, descriptor, digest: descriptor.digest }, entries }
  }

  async function pushAttested(change?: Parameters<typeof pushIndex>[0], count = 2) {
    const { index, entries } = await pushIndex(change)
    for (const { mediaType, digest, size } of entries.slice(0, count))
      await refer(index, {}, { mediaType, digest, size })
    return { index, entries }
  }

  test('counts if every platform has one, also from the seal', async () => {
    const { index } = await pushAttested()
    expect(await validateFromSeal(text(`${COUNT} > 0`), index)).toBe('admitted')
    expect(urls()).toEqual([])
  })

  test.each([
    ['a pinned image', {}],
    ['a tag', { validationConfigurations: { mutateDigest: false, verifyDigest: false } }],
  ])('has no payload for %s, since the platforms may differ', async (_, spec) => {
    const { index } = await pushAttested()
    expect(await verdict(text(READS, { spec }), index)).toMatch(
      /^Policy built error: .*each of its platforms has an attestation of its own/,
    )
  })

  test("has the payload of its only platform, beside BuildKit's attestations", async () => {
    const platform = { os: 'unknown', architecture: 'unknown' }
    const { index } = await pushAttested(([a, b]) => ({ manifests: [a!, { ...b, platform }] }), 1)
    expect(await validateFromSeal(text(READS), index)).toBe('admitted')
  })

  test('checks one of many statements for each platform', async () => {
    const { index, entries } = await pushAttested()
    for (const { mediaType, digest, size } of entries)
      for (let count = 0; count < 14; count++)
        await refer(index, { predicateType: `${VULN}/${count}` }, { mediaType, digest, size })
    world.registry.requests.length = 0
    expect(await verdict(text(`${COUNT} > 0`), index)).toBe('admitted')
    expect(urls().filter((url) => url.startsWith('/blobs/'))).toHaveLength(2)
  })

  const hidden = { os: 'unknown', architecture: 'unknown' }
  test.each<[string, ((entries: Entry[]) => JsonObject) | undefined, RegExp]>([
    ['one platform has none', undefined, /for its platform "linux\/arm64": required artifact type/],
    [
      'an entry without a platform has none',
      ([a, b]) => ({ manifests: [a!, { ...b, platform: null }] }),
      /for its platform "": required/,
    ],
    ['it lists no platform', () => ({ manifests: [] }), /required artifact type/],
    [
      'a runtime would read other entries',
      ([a, b]) => ({ manifests: [a!], Manifests: [b!] }),
      /unknown member "Manifests"/,
    ],
    [
      'a runtime would read another platform',
      ([a, b]) => ({ manifests: [a!, { ...b, platform: { ...hidden, OS: 'linux' } }] }),
      /unknown member "OS"/,
    ],
    [
      'a runtime would read another digest',
      ([a, b]) => ({ manifests: [{ ...a, Digest: b!.digest }] }),
      /unknown member "Digest"/,
    ],
    ['it is an image as well', ([a]) => ({ manifests: [a!], fsLayers: [] }), /member "fsLayers"/],
  ])('does not count if %s', async (_, change, reason) => {
    const found = await verdict(text(`${COUNT} > 0`), (await pushAttested(change, 1)).index)
    expect(found).toMatch(FAILED)
    expect(found).toMatch(reason)
  })

  test('cannot be told if the referrers of one platform cannot be read', async () => {
    const { index, entries } = await pushAttested()
    world.registry.failures.add(DOWN, { on: new RegExp(`/referrers/${entries[1]?.digest}`) })
    expect(await verdict(text(`${COUNT} == 0`), index)).toMatch(UNKNOWN)
  })

  test('cannot be told with too many platforms', async () => {
    const { index } = await pushAttested(([a]) => ({ manifests: Array(33).fill(a) }))
    expect(await verdict(text(`${COUNT} == 0`), index)).toMatch(/error: .*has 33 images/)
  })
})
