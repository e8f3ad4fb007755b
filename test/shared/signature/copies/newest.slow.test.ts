import { describe, expect, test } from 'vitest'
import { createAttestation, toBytes } from '#cli/emulators/publish/formats.ts'
import { pushReferrer } from '#cli/emulators/publish/push.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { toBase64 } from '#shared/bytes.ts'
import { REJECTION_TTL_MS } from '#shared/limits/cache.ts'
import { MAX_COMPARED_LAYERS } from '#shared/limits/signature.ts'
import { mint } from '#test/fakes/pki.ts'
import { signNotary } from '#test/fakes/publish.ts'
import { admit, callFor, podWith, requestFor, said } from '#test/fakes/world.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import {
  byKey,
  byNotary,
  only,
  root,
  useWorld,
  VERIFIED,
  validity,
  world,
} from '../../engine/attestations/setup.ts'
import {
  ADMITTED,
  COPIED,
  createEngine,
  DENIED,
  expectVerdict,
  FAILED,
  hour,
  PASSED,
  type Push,
  passed,
  pushBoth,
  pushBundles,
  pushTags,
  TIED,
  toAttested,
  validate,
} from './newest-fixtures.ts'
import { origin, useOrigin } from './setup.ts'

useWorld()
useOrigin()

const REPORT = 'application/vnd.example.report+json'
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
