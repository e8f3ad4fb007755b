import { afterAll, describe, expect, test } from 'vitest'
import { createAttestationLayer, toBytes } from '#cli/emulators/publish/formats.ts'
import { pushBlob, pushManifest, pushReferrer } from '#cli/emulators/publish/push.ts'
import { pushAttestationTag, signImage } from '#cli/emulators/publish/sign.ts'
import { FACT_TTL_MS } from '#shared/limits/cache.ts'
import { MAX_MANIFEST_BYTES } from '#shared/limits/registry.ts'
import {
  BUNDLE_START_BYTES,
  MAX_SIGNATURE_READS,
  SIGNATURE_BATCH,
} from '#shared/limits/signature.ts'
import type { FetchPort } from '#shared/ports.ts'
import { createRegistryClient } from '#shared/registry/client.ts'
import { IN_TOTO } from '#shared/signature/dsse.ts'
import { createKmsKeys } from '#shared/signature/keys/kms.ts'
import { UNCHECKED_LABEL_TTL_MS } from '#shared/signature/layouts/label-cache.ts'
import { CREATED_ANNOTATION, EMPTY_TYPE } from '#shared/signature/layouts/referrer.ts'
import { createNotaryAttestor } from '#shared/signature/notary/attestor.ts'
import { SIGN_PREDICATE } from '#shared/signature/statement.ts'
import type {
  Attestation,
  Attestor,
  Verification,
  VerificationContext,
} from '#shared/signature/types.ts'
import { createVerifier } from '#shared/signature/verify.ts'
import { mintRoot, pemOf } from '#test/fakes/pki.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import { attestorOf, keyPair, NO_KMS, NOW, never, openStage } from '../setup.ts'
import {
  attested,
  day,
  nameIn,
  ours,
  pushScans,
  requestsFor,
  rewriteList,
  type Scan,
  VULN,
  verifyScans,
} from './setup.ts'

const stage = await openStage({ referrersApi: false })
afterAll(() => stage.close())

const DAYS = 30
const SLSA = 'https://slsa.dev/provenance/v1'
const SCAN: Attestation = { name: 'scan', intoto: VULN }
const BUILD: Attestation = { name: 'build', intoto: SLSA }
const KEEP_NEWEST =
  /; delete older attestations .* keep the newest attestation of each type and signer$/
const byKey = await attestorOf(keyPair('P-256').publicKey)
const byNotary = await createNotaryAttestor({ name: 'n', certs: pemOf(mintRoot()) })

type Image = Awaited<ReturnType<typeof stage.image>>

const daily = (more: Partial<Scan> = {}): Scan[] =>
  Array.from({ length: DAYS }, (_, at) => ({
    name: `${at + 2}`,
    scanned: at + 2,
    created: at + 2,
    ...more,
  }))

/** An image with its provenance and a month of scans, listed as cosign lists them. */
async function pushAged(more: Partial<Scan> = {}) {
  const image = await stage.image()
  await pushScans(stage, image, [
    { name: 'built', type: SLSA, created: 1, ...more },
    ...daily(more),
  ])
  await rewriteList(stage.target, image)
  return image
}

/** Gives ranges, as the embedded registry does not. */
const ranging: FetchPort = async (url, init) => {
  const response = await fetch(url, init)
  const [, last] = /^bytes=0-(\d+)$/.exec(init.headers?.range ?? '') ?? []
  if (last === undefined) return response
  return new Response((await response.arrayBuffer()).slice(0, Number(last) + 1), { status: 206 })
}

interface Review {
  attestation?: Attestation
  attestor?: Attestor
  scope?: Partial<VerificationContext>
  /** The review's time ends with this request for a manifest or blob by its digest. */
  endsAt?: number
  afterMs?: number
}

/** One instance. By default, each of its reviews comes after the verdict of the last has expired. */
function openInstance() {
  let time = NOW
  const now = () => time
  const verifier = createVerifier({ now, kms: createKmsKeys({ port: NO_KMS, now }) })
  return async (image: Image, review: Review = {}) => {
    const { attestation, attestor = byKey, endsAt, afterMs = FACT_TTL_MS } = review
    time += afterMs
    const deadline = new AbortController()
    let asked = 0
    const registry = createRegistryClient({
      fetch(url, init) {
        if (/(manifests|blobs)\/sha256:/.test(url) && ++asked === endsAt) deadline.abort()
        return ranging(url, init)
      },
      now,
      credentials: async () => undefined,
      credentialsFor: () => async () => undefined,
      plainHttpHosts: [stage.registry.host],
      callTimeoutMs: 60_000,
    }).session(deadline.signal)
    const scope = { cluster: 'prod', clusterName: 'prod', ...review.scope }
    stage.registry.requests.length = 0
    if (attestation !== undefined)
      return nameIn(
        await verifyScans(stage, image, { attestation, attestor, verifier, registry, scope }),
      )
    const context = { ...scope, registry, signal: never() }
    return verifier.verifyImage(stage.resolved(image), attestor, context)
  }
}

const countReads = () => requestsFor(stage, 'manifests') + requestsFor(stage, 'blobs')

describe('a list without types and dates is read in full only once', async () => {
  const image = await pushAged()
  const rejected = { status: 'rejected' }

  test.each<Review & { name: string; gives: unknown; reads: number }>([
    { name: 'for the newest scan', attestation: SCAN, gives: `${DAYS + 1}`, reads: 2 },
    { name: 'for the provenance', attestation: BUILD, gives: 'built', reads: 2 },
    {
      name: 'for a type that it lacks',
      attestation: { name: 'a', intoto: 'https://example.com/a' },
      gives: rejected,
      reads: 0,
    },
    {
      name: 'for a signed referrer that it lacks',
      attestation: { name: 'a', referrer: 'text/plain' },
      gives: rejected,
      reads: 0,
    },
    { name: 'for a signature that it lacks', gives: rejected, reads: 0 },
    { name: 'for a Notary signature that it lacks', attestor: byNotary, gives: rejected, reads: 0 },
  ])('$name', async ({ gives, reads, ...asked }) => {
    const review = openInstance()
    const first = await review(image, asked)
    expect(countReads()).toBeGreaterThan(DAYS)
    expect([first, await review(image, asked), countReads()]).toMatchObject([gives, gives, reads])
  })

  test.each<Review & { name: string }>([
    { name: 'another cluster', scope: { cluster: 'lab', clusterName: 'lab' } },
    { name: "another namespace's login", scope: { cluster: 'prod/shop/1' } },
    { name: "an attestor's own login", attestor: { ...byKey, source: { pullSecrets: ['own'] } } },
  ])('but nothing that was read reaches $name', async (other) => {
    const review = openInstance()
    await review(image, { attestation: SCAN })
    await review(image, { attestation: SCAN, ...other })
    expect(countReads()).toBeGreaterThan(DAYS)
  })

  test('also by reviews that run out of time, each of which gets further', async () => {
    const review = openInstance()
    const late = { attestation: SCAN, endsAt: 24, afterMs: 0 }
    expect(await review(image, late)).toMatchObject({ status: 'inconclusive' })
    expect(await review(image, late)).toBe(`${DAYS + 1}`)
  })

  test('and no older scan decides while the newest cannot be read', async () => {
    const review = openInstance()
    await review(image, { attestation: SCAN })
    const heal = stage.registry.failures.add(
      { kind: 'status', status: 400 },
      { on: /manifests\/sha256:/, times: 1 },
    )
    const found = await review(image, { attestation: SCAN })
    heal()
    expect(found).toMatchObject({ unread: { code: 'REGISTRY_UNREACHABLE' } })
  })
})

test('a new scan counts in the next search, and so does its deletion', async () => {
  const [image, review] = [await pushAged(), openInstance()]
  await review(image, { attestation: SCAN })
  await pushScans(stage, image, [{ name: 'new', scanned: 99, created: 99 }])
  await rewriteList(stage.target, image)
  expect([await review(image, { attestation: SCAN }), countReads()]).toEqual(['new', 2])
  const { manifests } = stage.registry.repositories.get('app')!
  for (const [digest, { bytes }] of manifests) if (bytes.includes(day(99))) manifests.delete(digest)
  expect(await review(image, { attestation: SCAN })).toBe(`${DAYS + 1}`)
})

test('a new signature is found among attestations that are known', async () => {
  const [image, review] = [await pushAged(), openInstance()]
  expect(await review(image)).toMatchObject({ status: 'rejected' })
  await signImage(stage.target, image, [ours], 'dsse')
  await rewriteList(stage.target, image)
  expect([await review(image), countReads()]).toMatchObject([{ status: 'verified' }, 2])
})

test.each([
  { name: 'a whole bundle is kept', padding: 0, isKept: true },
  { name: 'the start of a bundle is kept for an hour', padding: BUNDLE_START_BYTES, isKept: false },
])(
  'where cosign has annotated scans as signatures, the type in $name',
  async ({ padding, isKept }) => {
    const [image, review] = [await pushAged({ label: SIGN_PREDICATE, padding }), openInstance()]
    const reads = []
    for (const afterMs of [0, FACT_TTL_MS, UNCHECKED_LABEL_TTL_MS]) {
      expect(await review(image, { attestation: BUILD, afterMs })).toBe('built')
      reads.push(countReads() <= 3)
    }
    expect(reads).toEqual([false, true, isKept])
    expect(await review(image, { attestation: SCAN })).toBe(`${DAYS + 1}`)
  },
)

test(
  'of signed referrers in such a list, only the newest of the type is read again',
  FULL_ONLY,
  async () => {
    const [image, review] = [await stage.image(), openInstance()]
    for (let at = 1; at <= 6; at++) {
      const annotations = { 'in-toto.io/predicate-type': at < 6 ? VULN : SLSA }
      const descriptor = await pushReferrer(stage.target, image.descriptor, {
        artifactType: IN_TOTO,
        layers: [{ mediaType: IN_TOTO, bytes: toBytes({ name: `${at}` }), annotations }],
        annotations: { [CREATED_ANNOTATION]: day(at) },
      })
      await signImage(stage.target, { ...image, descriptor }, [ours], 'tag')
    }
    await rewriteList(stage.target, image)
    const asked = { attestation: { name: 'a', referrer: VULN } }
    const found = [await review(image, asked), await review(image, asked)]
    expect([...found, requestsFor(stage, 'manifests')]).toEqual(['5', '5', 1])
  },
)

describe('more scans than one search reads', () => {
  async function pushMany(isLabelled: boolean) {
    const image = await stage.image()
    await pushScans(stage, image, [{ name: 'newest', scanned: 2000, created: 2000 }])
    const config = await pushBlob(stage.target, toBytes({}), EMPTY_TYPE)
    const older: object[] = []
    for (let at = 1; at <= MAX_SIGNATURE_READS + 10; at++) {
      const annotations = {
        'dev.sigstore.bundle.predicateType': VULN,
        [CREATED_ANNOTATION]: day(at),
      }
      const label = { artifactType: 'application/vnd.dev.sigstore.bundle.v0.3+json', annotations }
      const manifest = { schemaVersion: 2, config, layers: [config], ...label }
      older.push({ ...(await pushManifest(stage.target, manifest)), ...(isLabelled && label) })
    }
    await rewriteList(stage.target, image, (entries) => [...entries, ...older])
    return image
  }

  test('cost two requests if the list has their dates', async () => {
    const image = await pushMany(true)
    expect([await openInstance()(image, { attestation: SCAN }), countReads()]).toEqual([
      'newest',
      2,
    ])
  })

  test('give no payload until a later search has read the rest', async () => {
    const [image, review] = [await pushMany(false), openInstance()]
    const unread = { code: 'REGISTRY_TOO_LARGE', message: expect.stringMatching(KEEP_NEWEST) }
    expect(await review(image, { attestation: SCAN })).toMatchObject({ unread })
    expect([await review(image, { attestation: SCAN }), countReads()]).toEqual(['newest', 12])
  })
})

describe('an .att tag', () => {
  test('with hundreds of layers costs the last ten, or the one of its type', async () => {
    const [image, review] = [await stage.image(), openInstance()]
    const layer = (scan: Scan) => createAttestationLayer(image, ours, attested(scan))
    await pushAttestationTag(stage.target, image.descriptor.digest, [
      await layer({ name: 'built', type: SLSA }),
      ...Array(300).fill(await layer({ name: 'old', scanned: 1 })),
      ...(await Promise.all(daily().map(layer))),
    ])
    expect(await review(image, { attestation: SCAN })).toBe(`${DAYS + 1}`)
    expect(countReads()).toBeLessThan(15)
    expect([await review(image, { attestation: BUILD }), countReads()]).toEqual(['built', 1])
  })

  test('that has outgrown a manifest is inconclusive, and says what to delete', async () => {
    const failure = { kind: 'content-length', bytes: MAX_MANIFEST_BYTES + 1 } as const
    const heal = stage.registry.failures.add(failure, { on: /\.att$/ })
    const found = await openInstance()(await stage.image(), { attestation: SCAN })
    heal()
    expect(found).toMatchObject({ error: { message: expect.stringMatching(KEEP_NEWEST) } })
  })
})

describe('a missed deadline', () => {
  testVariants<Review & { name: string }>([
    { name: 'an attestation', attestation: SCAN },
    { name: 'a signature' },
  ])('ends the search for $name, so that the review can still say why', async (asked) => {
    const found = await openInstance()(await pushAged(), { ...asked, endsAt: 1 })
    expect(found).toMatchObject({ status: 'inconclusive' })
    // A batch of referrers, and the tag.
    expect((found as Verification).candidates.length).toBeLessThanOrEqual(SIGNATURE_BATCH + 1)
  })

  test.each([
    { name: 'blames a list that takes many reads', isLabelled: false },
    { name: 'does not blame a list that has types and dates', isLabelled: true },
  ])('$name', async ({ isLabelled }) => {
    const image = await stage.image()
    await pushScans(stage, image, daily())
    if (!isLabelled) await rewriteList(stage.target, image)
    const message = isLabelled
      ? /before the deadline$/
      : new RegExp(`before the deadline; .* use "countersign attest", .*${KEEP_NEWEST.source}`)
    expect(await openInstance()(image, { attestation: SCAN, endsAt: 1 })).toMatchObject({
      error: {
        code: 'DEADLINE_EXCEEDED',
        reason: 'deadline',
        message: expect.stringMatching(message),
      },
    })
  })
})
