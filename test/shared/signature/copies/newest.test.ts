import { describe, expect, test } from 'vitest'
import {
  createAttestation,
  createAttestationLayer,
  envelopeBundle,
  toBundleReferrer,
  toBytes,
} from '#cli/emulators/publish/formats.ts'
import { pushReferrer } from '#cli/emulators/publish/push.ts'
import { pushAttestationTag, signImage } from '#cli/emulators/publish/sign.ts'
import { toBase64 } from '#shared/bytes.ts'
import type { Engine } from '#shared/engine/types.ts'
import { REJECTION_TTL_MS } from '#shared/limits/cache.ts'
import { MAX_COMPARED_LAYERS } from '#shared/limits/signature.ts'
import { CREATED_ANNOTATION } from '#shared/signature/layouts/referrer.ts'
import { mint } from '#test/fakes/pki.ts'
import { signNotary } from '#test/fakes/publish.ts'
import {
  admit,
  callFor,
  type KeyName,
  type PushedImage,
  podWith,
  requestFor,
  START,
  said,
} from '#test/fakes/world.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { oneIn, pairWith, testVariants } from '#test/runner/variants.ts'
import {
  byKey,
  byNotary,
  only,
  policy,
  root,
  useWorld,
  VERIFIED,
  validity,
  world,
} from '../../engine/attestations/setup.ts'
import { origin, pushCopy, startEngine, useOrigin } from './setup.ts'

useWorld()
useOrigin()

const VSA = 'https://slsa.dev/verification_summary/v1'
const REPORT = 'application/vnd.example.report+json'
const PASSES = `${VERIFIED} && extractPayload(images.containers[0], attestations.slsa).predicate.result == "PASSED"`
const [ADMITTED, DENIED] = ['admitted', 'it is false']
const TIED = 'neither a date nor their order tells which is newer'
const UNSIGNED_DATE = 'only an unsigned annotation'

/** One attestation. The same object in both registries is copied there, byte for byte. */
interface Result {
  predicate: object
  /** The hour in the unsigned annotation of a referrer. */
  created?: number
  by?: KeyName
}

const hour = (count: number) => new Date(START + (count - 24) * 3_600_000).toISOString()
const passed = (more: object = {}): Result => ({ predicate: { result: 'PASSED', ...more } })
const failed = (more: object = {}): Result => ({ predicate: { result: 'FAILED', ...more } })
const [PASSED, FAILED] = [passed(), failed()]

/** Pushes each list in its order, so that its last result is that repository's newest. */
type Push = (lists: readonly (readonly [PushedImage, readonly Result[]])[]) => Promise<void>

/** Signs each result once. As with cosign, its subject names the repository that has it first. */
function signOnce<T>(sign: (one: PushedImage, result: Result) => Promise<T>) {
  const signed = new Map<Result, Promise<T>>()
  return (one: PushedImage, result: Result) => {
    const made = signed.get(result) ?? sign(one, result)
    signed.set(result, made)
    return made
  }
}

const toAttested = ({ target, descriptor }: PushedImage, { predicate }: Result) => {
  const subject = [{ name: target.repository, digest: { sha256: descriptor.digest.slice(7) } }]
  return { predicateType: VSA, predicate, statement: { subject } }
}
const getSigner = ({ by = 'release' }: Result) => world.signers[by]
const toAnnotations = ({ created }: Result) =>
  created === undefined ? {} : { [CREATED_ANNOTATION]: hour(created) }
const signLayer = (one: PushedImage, result: Result) =>
  createAttestationLayer(one, getSigner(result), toAttested(one, result))

const pushTags: Push = async (lists) => {
  const sign = signOnce(signLayer)
  for (const [one, results] of lists) {
    const layers = await Promise.all(results.map((result) => sign(one, result)))
    await pushAttestationTag(one.target, one.digest, layers)
  }
}

const pushBundles: Push = async (lists) => {
  const sign = signOnce((one, result) =>
    envelopeBundle(toBytes(createAttestation(one, toAttested(one, result))), getSigner(result)),
  )
  for (const [one, results] of lists)
    for (const result of results) {
      const referrer = toBundleReferrer(await sign(one, result), 'dsse', VSA)
      const annotations = { ...referrer.annotations, ...toAnnotations(result) }
      await pushReferrer(one.target, one.descriptor, { ...referrer, annotations })
    }
}

/** Among referrers without a date, the first that is listed counts as the newest. */
const pushReferrers =
  (tool: 'cosign' | 'Notation'): Push =>
  async (lists) => {
    for (const [one, results] of lists)
      for (const { predicate } of results.toReversed()) {
        const layers = [{ mediaType: 'application/json', bytes: toBytes({ predicate }) }]
        const referrer = { artifactType: REPORT, layers }
        const descriptor = await pushReferrer(one.target, one.descriptor, referrer)
        await (tool === 'cosign'
          ? signImage(one.target, { ...one, descriptor }, [world.signers.release], 'tag')
          : signNotary(one.target, descriptor, [mint({ issuer: root, validity }), root]))
      }
  }

async function pushBoth(push: Push, atOrigin: readonly Result[], atCopy: readonly Result[]) {
  const { copy, original } = await pushCopy()
  await push([
    [original, atOrigin],
    [copy, atCopy],
  ])
  return { copy, original }
}

function createEngine(options: object = {}): Promise<Engine> {
  const attestations = [{ name: 'slsa', intoto: { type: VSA } }]
  return startEngine(policy({ attestations, ...only(PASSES), ...options }))
}

/** Without a seal, so that only the engine's own search or cache can answer. */
const validate = async (engine: Engine, { pinned }: PushedImage) =>
  said(await engine.validate(requestFor(podWith([pinned])), callFor()))

/** Asks once more, to see that the cache gives the same answer. */
async function expectVerdict(copy: PushedImage, says: string, options?: object) {
  const engine = await createEngine(options)
  expect(await validate(engine, copy)).toContain(says)
  origin.requests.length = 0
  expect(await validate(engine, copy)).toContain(says)
  expect(origin.requests).toEqual([])
}

/** A name, the results at the origin and at the copy, oldest first, and the answer. */
type Row = [string, Result[], Result[], string]

// biome-ignore format: one row for each case
const COPIED: Row[] = [
  ['a later failure at the copy denies', [PASSED], [PASSED, FAILED], DENIED],
  ['a later pass at the copy admits', [FAILED], [FAILED, PASSED], ADMITTED],
  ['a failure at the origin after the copying denies', [PASSED, FAILED], [PASSED], DENIED],
  ['a pass at the origin after the copying admits', [FAILED, PASSED], [FAILED], ADMITTED],
  ["the origin's pass does not win a tie", [PASSED], [FAILED], TIED],
  ["the copy's pass does not win a tie", [FAILED], [PASSED], TIED],
  ['a copy in another order brings no old pass back', [PASSED, FAILED], [FAILED, PASSED], TIED],
]

const LAYOUTS = [
  ['.att tags', pushTags],
  ['bundles', pushBundles],
] as const

describe.each(LAYOUTS)('with attestations in %s', (_, push) => {
  // biome-ignore format: one row for each case
  testVariants<Row>([
    ...COPIED,
    ['a pass that is attested in both admits', [passed()], [passed()], ADMITTED],
    ['the order of members makes no other result', [passed({ run: 1 })], [{ predicate: { run: 1, result: 'PASSED' } }], ADMITTED],
    ['a failure after the pass was attested again denies', [passed()], [passed(), failed()], DENIED],
    ['results that were added in both are tied', [PASSED, failed({ run: 1 })], [PASSED, passed({ run: 2 })], TIED],
    ["the copy's own failure is not taken for the origin's old one", [failed(), passed()], [failed()], TIED],
    ["the origin's second failure is not taken for its first", [FAILED, failed()], [FAILED, passed()], TIED],
    ['an outdated copy does not hide that the origin has failed again', [FAILED, PASSED, failed()], [FAILED, PASSED], DENIED],
    ["a stranger's attestation orders nothing", [FAILED], [{ ...failed(), by: 'other' }, PASSED], TIED],
    ['a date at the origin alone orders nothing', [passed({ timeVerified: hour(1) })], [FAILED], TIED],
    ['a date at the copy alone orders nothing', [FAILED], [passed({ timeVerified: hour(1) })], TIED],
    ["the copy's order decides between equal dates", [passed({ timeVerified: hour(1) })], [passed({ timeVerified: hour(1) }), failed({ timeVerified: hour(1) })], DENIED],
    ['signed dates come before any order', [failed({ timeVerified: hour(2) })], [failed({ timeVerified: hour(2) }), passed({ timeVerified: hour(1) })], DENIED],
  ], pairWith(LAYOUTS, LAYOUTS.find((each) => each[1] === push), 3))('%s', async (_, atOrigin, atCopy, says) => {
    await expectVerdict((await pushBoth(push, atOrigin, atCopy)).copy, says)
  })
})

describe.each([
  ['cosign', () => byKey('release')],
  ['Notation', () => ({ ...byNotary(root), name: 'release' })],
] as const)('with referrers that %s has signed', (tool, createAttestor) => {
  testVariants(COPIED)('%s', async (_, atOrigin, atCopy, says) => {
    const { copy } = await pushBoth(pushReferrers(tool), atOrigin, atCopy)
    const attestations = [{ name: 'slsa', referrer: { type: REPORT } }]
    await expectVerdict(copy, says, { attestors: [createAttestor()], attestations })
  })
})

describe('with bundles that have only an unsigned date', () => {
  const at = (created: number, result: Result) => ({ ...result, created })
  const [FIRST_PASS, FIRST_FAILURE] = [at(1, PASSED), at(1, FAILED)]

  // biome-ignore format: one row for each case
  testVariants<Row>([
    ['a later failure at the copy denies', [FIRST_PASS], [FIRST_PASS, at(2, FAILED)], DENIED],
    ['a later pass at the copy admits', [FIRST_FAILURE], [FIRST_FAILURE, at(2, PASSED)], ADMITTED],
    ["the origin's later date counts", [at(2, FAILED)], [FIRST_PASS], DENIED],
    ["the copy's later date is not enough", [FIRST_FAILURE], [at(2, PASSED)], UNSIGNED_DATE],
    ['a new date brings no old pass back', [FIRST_PASS, at(2, FAILED)], [at(2, FAILED), at(3, PASSED)], UNSIGNED_DATE],
    ['a date at the origin alone orders nothing', [FIRST_PASS], [FAILED], TIED],
  ], oneIn(3))('%s', async (_, atOrigin, atCopy, says) => {
    await expectVerdict((await pushBoth(pushBundles, atOrigin, atCopy)).copy, says)
  })
})

test("the origin's bundle is recognised in the copy's tag", FULL_ONLY, async () => {
  const { copy, original } = await pushBoth(pushTags, [], [PASSED, FAILED])
  await pushBundles([[original, [{ ...PASSED, created: 1 }]]])
  await expectVerdict(copy, DENIED)
})

test(
  "reading older attestations does not change which is the copy's newest",
  FULL_ONLY,
  async () => {
    const atCopy = [passed({ timeVerified: hour(1) }), PASSED, FAILED]
    await expectVerdict((await pushBoth(pushTags, [PASSED], atCopy)).copy, DENIED)
  },
)

testVariants([
  ['is found among the last ten of the copy', MAX_COMPARED_LAYERS - 1, ADMITTED],
  ['is not searched for before those', MAX_COMPARED_LAYERS, TIED],
])("the origin's newest %s", async (_, length, says) => {
  const later = Array.from({ length }, (_, run) => passed({ run }))
  await expectVerdict((await pushBoth(pushTags, [FAILED], [FAILED, ...later])).copy, says)
})

testVariants([
  ['is not needed if both have the same newest', [FAILED], DENIED],
  ['leaves a tie open', [FAILED, PASSED], 'could not verify'],
])('an older attestation that the origin withholds %s', async (_, atCopy, says) => {
  const { copy, original } = await pushBoth(pushTags, [PASSED, FAILED], atCopy)
  const { blobs } = origin.repositories.get(original.target.repository)!
  const payload = toBase64(toBytes(createAttestation(original, toAttested(original, PASSED))))
  const [digest] = [...blobs].find(([, bytes]) => bytes.includes(payload))!
  const on = new RegExp(digest)
  origin.failures.add({ kind: 'status', status: 403 }, { on })
  expect(await validate(await createEngine(), copy)).toContain(says)
})

test('a tie does not matter to a policy that reads no payload', async () => {
  const { copy } = await pushBoth(pushTags, [PASSED], [FAILED])
  await expectVerdict(copy, ADMITTED, only(VERIFIED))
})

testVariants([
  ["the copy's newer pass", [FAILED, PASSED], ADMITTED],
  ['no payload of a tie', [PASSED], TIED],
])('the seal carries %s to another instance', async (_, atCopy, says) => {
  const { copy } = await pushBoth(pushTags, [FAILED], atCopy)
  const { final } = await admit(await createEngine(), podWith([copy.tagged]))
  const other = await createEngine()
  expect(said(await other.validate(requestFor(final), callFor()))).toContain(says)
})

test(
  'attesting the current result in both ends a cached tie within seconds',
  FULL_ONLY,
  async () => {
    const { copy, original } = await pushBoth(pushTags, [passed({ run: 1 })], [FAILED])
    const engine = await createEngine()
    expect(await validate(engine, copy)).toContain(TIED)
    await pushTags([
      [original, [passed({ run: 1 }), passed({ run: 2 })]],
      [copy, [FAILED, passed({ run: 2 })]],
    ])
    world.clock.now += REJECTION_TTL_MS
    expect(await validate(engine, copy)).toBe(ADMITTED)
  },
)
