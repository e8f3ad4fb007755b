import { setTimeout as sleep } from 'node:timers/promises'
import { expect } from 'vitest'
import type { StatusReport } from '#shared/tools/fleet/status/report.ts'
import { DIGEST_MAP_MINOR } from '#shared/tools/webhook/digest-map/format.ts'
import { whileAsking } from '../load.ts'
import { pod } from '../objects.ts'
import { listLasting, sortNames, tryNextPod, tryNextPods } from '../story/invariants.ts'
import { listTagged } from '../story/outages.ts'
import { INTRUDER, MADE_UP_OWNER } from '../story/rules.ts'
import { type Answer, DOWN, type Story } from '../story/story.ts'
import type { Workload } from '../story/workloads.ts'
import { ADMISSION } from '../sync.ts'
import { ROLE, type Rule } from '../verified-list/shop.ts'
import { SERVER_MINOR } from '../version.ts'
import { expectControllerAtRest } from './controller.ts'
import { record, run } from './project.ts'
import { ATTESTED, listForbidden, ON_TRIAL, WITH_AGENT } from './signers.ts'

/** Leaves CPU time for the command that runs meanwhile. */
const PAUSE_MS = 2000

const HAS_MAP = SERVER_MINOR >= DIGEST_MAP_MINOR

const TRIAL_NOTES = ['note audit-only', 'note failing-open']

/** How many Pods have been asked for since the story began. */
const tried = { good: 0, forbidden: 0 }

const recordTried = () => record(`Pods so far: ${tried.good} good, ${tried.forbidden} forbidden`)

/** The workloads that are not meant to come back in an outage. */
async function listBlocked(story: Story): Promise<Workload[]> {
  return HAS_MAP ? [] : listTagged(story)
}

/** Gives the answers to forbidden Pods, by tag and by digest, that are no refusal by Countersign. */
async function tryForbidden(story: Story): Promise<string[]> {
  const builds = listForbidden(story).map((image) => story.builds.find(image))
  const wrong: string[] = []
  for (const image of builds.flatMap(({ tag, pinned }) => [tag, pinned])) {
    const intruder = pod(image, { ...INTRUDER, ...MADE_UP_OWNER })
    const { refusal = 'admitted' } = await story.tryCreating(intruder)
    tried.forbidden++
    if (!refusal.includes('countersign.dev')) wrong.push(`${image}: ${refusal}`)
  }
  return wrong
}

/** Does the work while controllers replace Pods and clients ask for more, and expects no wrong verdict. */
export async function whileCreatingPods(story: Story, work: () => Promise<unknown>): Promise<void> {
  const lasting = listLasting(story)
  // A refresh learns of a sidecar from a running Pod, so workloads with one get only dry runs here.
  const idle = story.pick(
    'mailer',
    ATTESTED,
    ON_TRIAL,
    'metrics',
    'ingress',
    'ledger',
    'dashboards',
  )
  let round = 0
  await whileAsking([work], async () => {
    const replaced = idle.shift()!
    await story.replacePods([replaced])
    idle.push(replaced)
    const good: Answer[] = []
    for (const each of [lasting[round++ % lasting.length]!, story.find(WITH_AGENT)])
      good.push(await tryNextPod(story, each))
    // Without an owner, a Pod needs both functions.
    for (const { image, namespace } of story.pick('api', ATTESTED, ON_TRIAL, 'ingress'))
      good.push(await story.tryCreating(pod(image, INTRUDER), namespace))
    tried.good += replaced.replicas + good.length
    await sleep(PAUSE_MS)
    return [...good.flatMap(({ refusal }) => refusal ?? []), ...(await tryForbidden(story))]
  })
  recordTried()
  // A controller tries again, so only its events tell of a refusal.
  const events = await story.stage.plane.api('GET', '/api/v1/events?fieldSelector=type=Warning')
  const items: { message: string }[] = JSON.parse(events).items
  expect.soft(items.filter(({ message }) => message.includes('countersign'))).toEqual([])
}

/** Without the functions or the registry, forbidden Pods stay out, and listed workloads get Pods. */
export async function checkOutages(story: Story): Promise<void> {
  const { functions, registry } = story.stage
  const blocked = sortNames(await listBlocked(story))
  async function check(outage: string): Promise<void> {
    expect.soft((await tryNextPods(story)).refused, `refused without ${outage}`).toEqual(blocked)
    tried.good += listLasting(story).length - blocked.length
    expect.soft(await tryForbidden(story), `forbidden Pods without ${outage}`).toEqual([])
  }
  await functions.while(DOWN, () => check('the functions'))
  await registry.while(503, async () => {
    await story.project.recycleCold()
    await check('the registry')
  })
  await story.project.recycle()
}

async function readStatus(story: Story) {
  const { stdout } = await run(story, 'countersign status -o json')
  return (JSON.parse(stdout) as StatusReport).clusters[0]!
}

async function countWorkloads(story: Story): Promise<{ workloads: number; comeBack: number }> {
  const workloads = listLasting(story).length
  return { workloads, comeBack: workloads - (await listBlocked(story)).length }
}

/** Expects exactly these problems beside the notes on the trial, each as its level and its type. */
export async function checkStatus(story: Story, expected: readonly string[]): Promise<void> {
  const { problems, replacements } = await readStatus(story)
  const found = new Set(problems.map(({ level, type }) => `${level} ${type}`))
  expect.soft(found, JSON.stringify(problems)).toEqual(new Set([...expected, ...TRIAL_NOTES]))
  // Between two versions, status may have no forecast.
  if (expected.length > 0 && replacements?.forecast === undefined) return
  expect.soft(replacements?.forecast).toMatchObject(await countWorkloads(story))
}

/** Replaces every listed Pod without the functions. After the controller's next refresh, the forecast has to count exactly those workloads. */
export async function replaceAllInOutage(story: Story): Promise<void> {
  const blocked = await listBlocked(story)
  const listed = listLasting(story).filter((each) => !blocked.includes(each))
  await story.stage.functions.while(DOWN, () => story.replacePods(listed))
  for (const { replicas } of listed) tried.good += replicas
  recordTried()
  await expectControllerAtRest(story)
  await checkStatus(story, [])
}

/** Replaces the Pod that only the trial covers, and expects it to get a digest or to keep its tag. */
export async function checkTrial(story: Story, form: 'tag' | 'pinned'): Promise<void> {
  const workload = story.find(ON_TRIAL)
  await story.replacePods([workload])
  const { containers } = story.starts.findLast(({ app }) => app === ON_TRIAL)!
  const expected = story.builds.find(workload.image)[form]
  expect.soft(containers[0]!.image, 'the image under a trial').toBe(expected)
}

/** Our webhooks with the number of their changes, and the hashes under which the list has entries. */
export async function readStored({
  stage,
}: Story): Promise<{ webhooks: object[]; hashes: Set<string> }> {
  const get = async (where: string) => JSON.parse(await stage.plane.api('GET', where))
  const webhooks: object[] = []
  for (const phase of ['mutating', 'validating']) {
    const where = `${ADMISSION}/${phase}webhookconfigurations?labelSelector=countersign.dev/cluster`
    for (const { metadata, webhooks: own = [] } of (await get(where)).items)
      webhooks.push(...own.map((each: object) => ({ ...each, generation: metadata.generation })))
  }
  const rules: Rule[] = (await get(ROLE)).rules
  return { webhooks, hashes: new Set(rules.flatMap(({ resources }) => resources)) }
}
