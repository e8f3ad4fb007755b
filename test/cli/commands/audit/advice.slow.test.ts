import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { runningPod } from '#test/fakes/running.ts'
import { AUDIT, createDocuments, exception, start } from '#test/functions/default-deny/setup.ts'
import { runs, startAudits, WIDE_EXCEPTIONS } from './setup.ts'
import { toManifest, toPodManifest } from './templates/rewritten.ts'

// Each row follows a piece of the audit's advice to the letter, under default deny.

const { world, run, audit } = await startAudits(WIDE_EXCEPTIONS)
const { signer, blockList, defaultDeny } = createDocuments(world)
const ours = await world.push('shop/api', ['release'])
const bare = await world.push('shop/bare', [])
const unsigned = await world.push('shop/unsigned', [])
const redis = await world.push('tools/redis', [])
const miner = await world.push('stranger/miner', [])

const POLICIES = [signer('shop', 'release'), defaultDeny()]
const DATE = new Date(Date.now() + 30 * 24 * 60 * 60 * 1000).toISOString().slice(0, 10)
const PRINT = ['--print-exceptions', '--expires', DATE]

/** Checks that the image and a signed one run, and that no forbidden one does. */
async function expectOnly(
  image: string,
  documents: object[],
  cluster = {},
  forbidden: string[] = [],
) {
  const { admit } = await start(world, documents, { cluster })
  const admitted: string[] = []
  for (const each of new Set([image, ours.tagged, unsigned.tagged, miner.tagged, ...forbidden]))
    if ((await admit(toPodManifest(each))).isAdmitted) admitted.push(each)
  expect(admitted).toEqual([...new Set([image, ours.tagged])])
}

test.each([
  {
    name: "an exception that names only the signer's policy",
    image: bare,
    before: [...POLICIES, exception(['shop'], { images: [bare.tagged] })],
    advice: 'name both policies',
    after: [...POLICIES, exception(['shop', 'default-deny'], { images: [bare.tagged] })],
  },
  {
    name: "a signer's policy that only audits",
    image: ours,
    before: [signer('shop', 'release', AUDIT), defaultDeny()],
    advice: 'add Deny',
    after: POLICIES,
  },
  {
    name: 'an image without a signer',
    image: redis,
    before: POLICIES,
    advice: 'an exception to policy default-deny',
    after: [...POLICIES, exception(['default-deny'], { images: [redis.tagged] })],
  },
])('the finding about $name says what lets it run', async ({ image, before, advice, after }) => {
  const objects = [runningPod('web', [runs(image)])]
  expect((await run(objects, { policies: before })).out).toContain(advice)
  expect((await audit(objects, { policies: after })).found.at(-1)).toBe(0)
  await expectOnly(image.tagged, after)
})

// An exempt tag is pinned only for a policy that does not exempt it, here a block list.
test.each<[string, string, string[][]]>([
  ['one exception names both policies', 'shop/one', [['shop', 'default-deny']]],
  ['each policy has its own exception', 'shop/two', [['shop'], ['default-deny']]],
  ['only default deny covers it', 'tools/db', [['default-deny']]],
])("an operator's Pod outlives a moved tag if %s", async (_, name, exempting) => {
  const image = await world.push(name, [])
  const toDocuments = (extended: readonly string[] = []) => [
    ...POLICIES,
    blockList('other'),
    ...exempting.map((policies, at) => {
      const added = extended.includes(`shop/let-in-${at}`) ? [image.pinned] : []
      return exception(policies, { images: [image.tagged, ...added] }, `let-in-${at}`)
    }),
  ]
  const pod = runningPod('db-1', [runs(image)], { owner: ['example.com/v1', 'Database', 'db'] })
  const { workloads } = await audit([pod], { proposed: toDocuments() })
  const [{ fix = '', exceptions = [] } = {}] = workloads[0]?.warnings ?? []
  expect(fix).toContain(`write ${image.pinned} into the custom resource`)
  await pushImage(image.target, { text: 'moved', tag: '1.0' })
  const other = await pushImage(image.target, { text: 'other', tag: '2.0' })
  await expectOnly(image.pinned, toDocuments(exceptions), {}, [`${image.tagged}@${other.digest}`])
})

describe('--print-exceptions', () => {
  test('names the exception to add to a cluster that lists its own', async () => {
    const setup = { policies: POLICIES, cluster: { exceptions: [] } }
    const { out, err } = await run([runningPod('web', [runs(redis)])], setup, ...PRINT)
    const exceptions = /add (\S+) to that list/.exec(err)?.slice(1)
    await expectOnly(redis.tagged, [...POLICIES, parse(out)], { exceptions })
  })

  test('says how to write the exception for a name with brackets', async () => {
    const image = '[::1]:1/tools/redis:1'
    const objects = [toManifest('Deployment', [image])]
    const { err } = await run(objects, { policies: POLICIES }, ...PRINT)
    expect(err).toContain('with a backslash before each bracket')
    const byHand = exception(['default-deny'], { images: [image.replace(/[[\]]/g, '\\$&')] })
    await expectOnly(image, [...POLICIES, byHand], {}, ['1:1/tools/redis:1'])
  })
})
