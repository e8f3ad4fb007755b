// @module-tag full
import { afterAll, expect, test } from 'vitest'
import type { Submission } from '#cli/http/submission.ts'
import { auditClusters } from '#functions/fleet/audit.ts'
import { isPinned } from '#shared/image/pin.ts'
import { getName, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import type { ChainResult } from '#shared/tools/apiserver/types.ts'
import { describeListed } from '#shared/tools/apiserver/verified-list.ts'
import { forecastOutage } from '#shared/tools/fleet/verified-list/forecast/count.ts'
import { listImages } from '#shared/tools/pod-images.ts'
import { storedNamespace } from '#test/fakes/running.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld } from '#test/fakes/world.ts'
import { Random } from '#test/generator/random.ts'
import { listSeeds, scale } from '#test/runner/random.ts'
import { createChain, DOWN, drawCluster } from './invariant-cluster.ts'
import {
  drawRequests,
  drawWithDigestReader,
  listRareDocuments,
  NAMESPACES,
} from './invariant-draw.ts'

const world = await createWorld()
const supply = {
  world,
  signed: [await world.push('signed', ['release']), await world.push('both', ['release', 'other'])],
  unsigned: [await world.push('unsigned', []), await world.push('foreign', ['other'])],
}
const unguarded = await createChain([])
/** Namespaces are labelled anew after the refresh. */
const RELABELLED = NAMESPACES.map((name) => storedNamespace(name, { zone: 'prod' }))
const LIMIT = { timeout: scale(180_000) }

useHeldTimers((ms) => ms > 1000)
afterAll(() => world.close())

/** Those with the most doubtful images come first. */
function sortByDoubt(pods: readonly JsonObject[]): JsonObject[] {
  const doubts = [
    /other\.test\/(unsigned|foreign)/,
    /unsigned/,
    /foreign/,
    /^[^@]*$/,
    /signed/,
    /./,
  ]
  const getTrust = (pod: JsonObject) =>
    doubts.findIndex((doubt) => listImages(pod).some((image) => doubt.test(image)))
  return pods.toSorted((a, b) => getTrust(a) - getTrust(b))
}

/** True if a webhook whose stage ends in `kind` was not called because of the list. */
function isSkipped(
  { steps }: ChainResult,
  { operation }: Submission,
  kind = 'validating-webhook',
): boolean {
  return steps.some(
    ({ stage, reason }) =>
      stage.endsWith(kind) && reason.includes(describeListed(operation).reason),
  )
}

/** Up to `count` of the Pods for which this holds. */
async function select(
  pods: JsonObject[],
  count: number,
  holds: (pod: JsonObject) => Promise<boolean>,
) {
  const found: JsonObject[] = []
  for (const pod of pods) if (found.length < count && (await holds(pod))) found.push(pod)
  return found
}

function hasCoveredTag(pod: JsonObject): boolean {
  return listImages(pod).some((image) => image.startsWith(world.registry.host) && !isPinned(image))
}

function describeEnd({ verdict, object }: ChainResult) {
  return verdict === 'admitted' ? listImages(object!) : verdict
}

const create = (object: JsonObject): Submission => ({ operation: 'CREATE', object })

test('while the functions answer, the list changes no verdict and no image', LIMIT, async () => {
  const seen = { skipped: new Map<string, number>(), denied: 0, pinned: 0 }
  const rare = listRareDocuments(supply)
  for (const [at, seed] of listSeeds(rare.length + 12, rare.length + 1).entries()) {
    const random = new Random(seed)
    const { pods, list, deploy, play } = drawCluster(random, supply)
    const documents = rare[at] ?? drawWithDigestReader(random, supply)
    const { webhooks, plain, answer, description } = await deploy(documents)
    const listing = await createChain([...RELABELLED, ...webhooks, ...list])
    const asking = await createChain([...RELABELLED, ...plain])
    const compare = async (submission: Submission, what: string) => {
      const result = await play(listing, submission, answer)
      if (result.verdict !== 'admitted') seen.denied++
      if (!isSkipped(result, submission, 'webhook')) return
      const asked = await play(asking, submission, answer)
      const about = `seed ${seed}, ${what}: ${JSON.stringify(submission)} under ${description}`
      expect(describeEnd(result), about).toEqual(describeEnd(asked))
      if (result.verdict !== 'admitted' || !isSkipped(result, submission)) return
      seen.skipped.set(what, (seen.skipped.get(what) ?? 0) + 1)
      if (hasCoveredTag(submission.object!) && !hasCoveredTag(result.object!)) seen.pinned++
    }
    const isListed = (client: typeof answer) => async (pod: JsonObject) =>
      isSkipped(await play(listing, create(pod), client), create(pod))
    const listed = await select(sortByDoubt(pods), 3, isListed(answer))
    const others = pods.filter((pod) => hasCoveredTag(pod) && !listed.includes(pod))
    // Once its tag is pinned, a Pod may no longer be listed.
    for (const pod of await select(others, 3, isListed(DOWN))) await compare(create(pod), 'tagged')
    const unlabelled = withMetadata(sortByDoubt(pods)[0]!, { labels: {} })
    for (const pod of [...listed, unlabelled]) {
      const { object: stored } = await play(unguarded, create(pod), DOWN)
      const { creations, updates } = drawRequests(random, supply, pod, stored!)
      const requests = pod === unlabelled ? updates : [...creations, random.pick(updates)]
      for (const [what, submission] of requests) await compare(submission, what)
    }
  }
  for (const what of ['strict', 'other', 'made up', 'released'])
    expect(seen.skipped.get(what) ?? 0, what).toBeGreaterThan(5)
  expect(seen.denied).toBeGreaterThan(10)
  expect(seen.pinned).toBeGreaterThan(5)
})

test(
  'the audit counts exactly the workloads that come back while the functions are down',
  LIMIT,
  async () => {
    const seen = { counted: 0, blocked: 0 }
    for (const seed of listSeeds(10, 5)) {
      const random = new Random(seed)
      const { pods, namespaces, list, platform, signal, deploy, play } = drawCluster(random, supply)
      const { files, target, webhooks, description } = await deploy(
        drawWithDigestReader(random, supply),
      )
      const report = await auditClusters(files.deployment, [target], {
        platform,
        signal,
        forecastOutage: (_, ...rest) => forecastOutage(files, ...rest),
      })
      const [{ replacements, error } = {}] = report.clusters as Partial<
        (typeof report.clusters)[0]
      >[]
      if (error?.startsWith("none of the cluster's policies can be audited")) continue
      const blocked = replacements!.blocked.flatMap(({ workloads }) =>
        workloads.map(({ name }) => name),
      )
      const chain = await createChain([...namespaces, ...webhooks, ...list])
      for (const object of pods.slice(0, 6)) {
        const isCounted = !blocked.includes(getName(object))
        seen[isCounted ? 'counted' : 'blocked']++
        const { status } = await play(chain, create(object), DOWN)
        const about = `seed ${seed}: ${JSON.stringify(object)} under ${description}`
        if (isCounted) expect(status.message, about).toBe('')
        // Behind a webhook that fails open, the functions still deny while only the registry is down.
        else if (!JSON.stringify(webhooks).includes('"Ignore"'))
          expect(status.message, about).not.toBe('')
      }
    }
    expect(Math.min(seen.counted, seen.blocked)).toBeGreaterThan(2)
  },
)
