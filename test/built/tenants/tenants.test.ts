import path from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { CLI } from '#test/cluster/parts/programs.ts'
import { SOON } from '#test/cluster/parts/serve.ts'
import { AWS_ENV, succeeded, Workspace } from '#test/cluster/parts/workspace.ts'
import { startLambda } from '#test/contract/runtimes/lambda.ts'
import { node24 } from '#test/contract/runtimes/node24.ts'
import { startWorker } from '#test/contract/runtimes/workerd.ts'
import { FAULTS, sendSlowly, type Trouble } from '#test/fakes/faulty-registry.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { type Cluster, create, ENV, type Functions, startProject, startServe } from './project.ts'

const MB = 1e6
const DENIED = expect.stringMatching(/^denied: /)

const workspace = new Workspace()
const { faulty, push } = await startProject(workspace)
beforeAll(async () => {
  succeeded(await workspace.run(process.execPath, [CLI, 'build', '--out=built']))
})
afterAll(() => workspace.close())

const findEntry = (name: string) => path.join(workspace.folder, 'built', name, 'index.mjs')
const findRecords = (lines: readonly string[], event: string) =>
  lines.filter((line) => line.includes(`"event":"${event}"`)).map((line) => JSON.parse(line))

async function startLambdas(): Promise<Functions> {
  const node = await node24()
  const options = { node, env: { ...AWS_ENV, ...ENV }, timeoutMs: 35_000 }
  const start = (phase: string) =>
    startLambda({ entry: findEntry(`lambda/${phase}`), frontDoor: 'http-api', ...options })
  const [mutate, validate] = [await start('mutate'), await start('validate')]
  const listLines = () => [...mutate.lines, ...validate.lines]
  return {
    urls: { mutate: mutate.url, validate: validate.url },
    isAlive: () => !listLines().some((line) => line.startsWith('runtime exited')),
    logged: (event) => findRecords(listLines(), event),
    close: () => Promise.all([mutate.close(), validate.close()]),
  }
}

async function startWorkerd(): Promise<Functions> {
  const { url, lines, close } = await startWorker(findEntry('worker'), { SEAL: ENV.SEAL })
  return {
    urls: { mutate: url, validate: url },
    isAlive: () => !lines.some((line) => /fatal/i.test(line)),
    logged: (event) => findRecords(lines, event),
    close,
  }
}

let functions: Functions

/** The tests of a runtime share an instance, unless one of them has ended it. */
function useRuntime(start: () => Promise<Functions>): void {
  beforeAll(async () => {
    functions = await start()
  })
  beforeEach(async () => {
    if (functions.isAlive()) return
    await functions.close()
    functions = await start()
  })
  afterAll(() => functions.close())
}

/** Creates Pods in `edge`, each with an unsigned image of its own on the faulty registry. */
function createFaulty(pods: number, trouble: Trouble, options?: Parameters<typeof create>[3]) {
  const images = faulty.add(pods, trouble)
  const creations = images.names.map((image) => create(functions, 'edge', image, options))
  const verdicts = Promise.all(creations.map(({ verdict }) => verdict))
  onTestFinished(async () => {
    images.end()
    await verdicts
  })
  const countMutated = () => creations.filter(({ isMutated }) => isMutated).length
  return {
    countMutated,
    /** Each Pod has reached its SBOM or has been answered, and the registry has no more to send at once. */
    untilHeld: () =>
      vi.waitUntil(() => {
        const sent = [...images.open.values()]
        return images.asked.size + countMutated() >= pods && sent.length > 0 && sent.every(Boolean)
      }, SOON),
    end: images.end,
    async expectDenied(cause = /./) {
      expect(await verdicts).toEqual(Array(pods).fill(DENIED))
      expect((await verdicts).join()).toMatch(cause)
      expect(functions.isAlive()).toBe(true)
    },
  }
}

/** Pushes images with SBOMs of these sizes and an unsigned one. The result creates their Pods. */
async function prepareHealthy(sizes: readonly number[], padding = 0) {
  const images = await Promise.all([...sizes, undefined].map(push))
  return async (cluster: Cluster) => {
    const verdicts: string[] = []
    for (const image of images)
      verdicts.push(await create(functions, cluster, image, { padding }).verdict)
    expect(verdicts, cluster).toEqual([...sizes.map(() => 'admitted'), DENIED])
  }
}

type BadBody = [name: string, trouble: Trouble, denial: RegExp]

const CHUNKS = /too many chunks/
const TOO_LARGE = /more than \d+ bytes|much larger than the declared/

/** workerd unpacks a body before the Worker can count its chunks. */
const onNode = (denial: RegExp): BadBody => [
  'a manifest in tiny chunks that unpack to nothing',
  { fault: FAULTS.tinyChunksOfGzip },
  denial,
]

/** A limit has to end these responses, unless `chunksDenial` also accepts a timeout. */
function testBadBodies(pods: number, chunksDenial: RegExp, ...more: BadBody[]): void {
  const { tinyChunks, neverEnds, unpacksToGigabytes } = FAULTS
  testVariants<BadBody>(
    [
      ['a manifest in chunks of one byte', { fault: tinyChunks }, chunksDenial],
      ['an SBOM in chunks of one byte', { fault: tinyChunks, bytes: 4 * MB }, chunksDenial],
      ['a manifest that never ends', { fault: neverEnds }, TOO_LARGE],
      ['an SBOM that never ends', { fault: neverEnds, bytes: 4 * MB }, TOO_LARGE],
      ['a manifest that unpacks to gigabytes', { fault: unpacksToGigabytes }, TOO_LARGE],
      [
        'an SBOM that unpacks to gigabytes',
        { fault: unpacksToGigabytes, bytes: 4 * MB },
        TOO_LARGE,
      ],
      ...more,
    ],
    oneIn(3),
  )('%s denies only its own Pod', (_, trouble, denial) => expectOwnDenied(pods, trouble, denial))
}

async function expectOwnDenied(pods: number, trouble: Trouble, denial: RegExp): Promise<void> {
  const expectHealthy = await prepareHealthy([0.3 * MB])
  await Promise.all([createFaulty(pods, trouble).expectDenied(denial), expectHealthy('lab')])
  await expectHealthy('edge')
}

/** The faulty SBOMs of a row need more than the budget for large responses. */
function testHeld(
  rows: [name: string, pods: number, trouble: Trouble, healthyBytes: number][],
): void {
  testVariants(rows, oneIn(2))(
    '%s hold up no other registry',
    async (_, pods, trouble, healthyBytes) => {
      const expectHealthy = await prepareHealthy([healthyBytes])
      const countStopped = () =>
        functions.logged('memory').filter(({ reason }) => reason === 'stalled').length
      const [before, held] = [countStopped(), createFaulty(pods, trouble)]
      await held.untilHeld()
      await expectHealthy('lab')
      await expectHealthy('edge')
      // No Pod got through only because it has outwaited the others.
      const answered = held.countMutated()
      await expect.poll(() => countStopped() - before).toBeGreaterThanOrEqual(answered)
      held.end()
      await held.expectDenied()
    },
  )
}

function testLargeSbom(megabytes: number): void {
  test(`one tenant alone reads an SBOM of ${megabytes} MB`, async () => {
    expect(await create(functions, 'lab', await push(megabytes * MB)).verdict).toBe('admitted')
  })
}

describe('serve with a heap of 512 MB', () => {
  useRuntime(() => startServe(workspace, CLI))
  // Node 26 joins the chunks that arrive together, so the limits on bytes end these bodies.
  testBadBodies(5, TOO_LARGE, onNode(/far longer than what it unpacks to/))
  testHeld([
    ['SBOMs that hang before their body', 20, { fault: FAULTS.hangs, bytes: 15 * MB }, 2 * MB],
    ['SBOMs that hang in their body', 20, { fault: FAULTS.hangsInBody, bytes: 15 * MB }, 2 * MB],
    ['SBOMs that lack a byte', 20, { fault: FAULTS.hangsAtLastByte, bytes: 15 * MB }, 2 * MB],
    ['whole SBOMs left open', 20, { fault: FAULTS.hangsAfterLastByte, bytes: 15 * MB }, 2 * MB],
    ['SBOMs that trickle', 20, { fault: FAULTS.trickles, bytes: 15 * MB }, 2 * MB],
    ['hanging SBOMs above the whole budget', 20, { fault: FAULTS.hangs, bytes: 95 * MB }, 6 * MB],
  ])

  test('SBOMs below 1 MiB that lack a byte deny no Pod of another registry', async () => {
    const expectHealthy = await prepareHealthy([0.3 * MB])
    const held = createFaulty(160, { fault: FAULTS.hangsAtLastByte, bytes: MB })
    await held.untilHeld()
    await expectHealthy('lab')
    await expectHealthy('edge')
    held.end()
    await held.expectDenied()
  })

  test.each([
    ['small', 200, 200_000],
    ['large', 120, 300_000],
  ])('a burst of %s Pods denies none of another cluster', async (_, pods, padding) => {
    const expectHealthy = await prepareHealthy([0.3 * MB, MB], 400_000)
    const held = createFaulty(pods, { fault: FAULTS.hangs, bytes: 15 * MB }, { padding })
    await held.untilHeld()
    expect(held.countMutated(), 'the Pods that did not fit').toBeGreaterThan(0)
    await expectHealthy('lab')
    held.end()
    await held.expectDenied()
  })

  test('the log names who holds the memory, and a denial does not', async () => {
    const image = await push(7 * MB)
    // This download is fast enough to keep its turn, and outlasts the other Pod.
    const held = createFaulty(1, { fault: sendSlowly(200_000), bytes: 95 * MB })
    await held.untilHeld()
    const verdict = await create(functions, 'lab', image, { seconds: 5 }).verdict
    expect(verdict).toMatch(/^denied: .*memory limit/s)
    expect(verdict).not.toMatch(new RegExp(`${faulty.host}|\\bedge\\b`))
    const holder = { cluster: 'edge', host: faulty.host, mib: 91 }
    await expect
      .poll(() => functions.logged('memory').find(({ cluster }) => cluster === 'lab'))
      .toMatchObject({ reason: 'no-room', heldBy: expect.arrayContaining([holder]) })
  })

  testLargeSbom(30)
})

// An instance takes one request at a time, so no Pod can be in another's way.
describe('Lambda on Node 24', () => {
  useRuntime(startLambdas)
  testBadBodies(1, CHUNKS, onNode(CHUNKS))
  testLargeSbom(15)

  test('an SBOM that hangs leaves nothing behind for the next Pod', async () => {
    const expectHealthy = await prepareHealthy([MB])
    const trouble = { fault: FAULTS.hangsInBody, bytes: 95 * MB }
    await createFaulty(1, trouble, { seconds: 2 }).expectDenied()
    await expectHealthy('lab')
    expect(functions.logged('memory')).toEqual([])
  })
})

describe('the Worker in workerd', () => {
  useRuntime(startWorkerd)
  // workerd takes seconds to read as many chunks as the limit allows, so the timeout may come first.
  testBadBodies(1, /too many chunks|no answer in \d+ ms/)
  test('a manifest in tiny chunks that unpack to nothing ends in a timeout', FULL_ONLY, () =>
    expectOwnDenied(1, { fault: FAULTS.tinyChunksOfGzip }, /no answer in \d+ ms/),
  )
  testHeld([
    ['SBOMs that hang before their body', 10, { fault: FAULTS.hangs, bytes: 8 * MB }, 2 * MB],
    ['whole SBOMs left open', 10, { fault: FAULTS.hangsAfterLastByte, bytes: 8 * MB }, 2 * MB],
    ['SBOMs that trickle', 10, { fault: FAULTS.trickles, bytes: 8 * MB }, 2 * MB],
  ])
  testLargeSbom(5)
})
