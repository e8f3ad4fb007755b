import { expect } from 'vitest'
import { readBlocks } from '../guide.ts'
import { imagesOf, type KubeObject, pod } from '../objects.ts'
import { RBAC } from '../rbac.ts'
import { succeeded } from '../workspace.ts'
import {
  expectAllForetold,
  expectMapped,
  expectTemplatesUntouched,
  MARK,
  usesMap,
} from './digest-map.ts'
import { listBlocked, listLasting, nameIntruder, sortNames, tryNextPod } from './invariants.ts'
import { INTRUDER, MADE_UP_OWNER, renderGoodPod, renderViolators } from './rules.ts'
import { DOWN, type Story } from './story.ts'
import { locate, locateKind, OWN, type Workload } from './workloads.ts'

type Outage = (story: Story, work: () => Promise<void>) => Promise<void>

const SILENT = { mutate: 'slow', validate: 'slow' } as const

/** In a silent network each Pod with a mapped or an exempt tag waits for the twin, and a controller creates few at once. */
const COMING_BACK_MS = 300_000

const ROLE = `${RBAC}/clusterroles/countersign-verified`
const BY_COUNTERSIGN = expect.stringMatching(/webhook "\S*countersign\.dev"/)

export const OUTAGES = {
  'the functions are down': ({ stage }, work) => stage.functions.while(DOWN, work),
  'the registry answers 503': ({ stage }, work) => stage.registry.while(503, work),
  'the registry answers 429': ({ stage }, work) => stage.registry.while(429, work),
  'KMS is down': ({ cloud }, work) => cloud.aws.whileKmsIsDown(work),
  'the network is silent': ({ stage }, work) =>
    stage.functions.while(SILENT, () => stage.registry.while('silent', work)),
} satisfies Record<string, Outage>

export type OutageName = keyof typeof OUTAGES

/** The workloads that name an image by tag although it must be signed. This reads the cluster, and asks no command. */
export async function listTagged(story: Story): Promise<Workload[]> {
  const tagged: Workload[] = []
  for (const each of listLasting(story)) {
    const stored = await story.read(each)
    const images = each.kind === 'Database' ? [String(stored.spec.image)] : imagesOf(stored)
    if (images.some((image) => story.mustBeSigned(image) && !image.includes('@'))) tagged.push(each)
  }
  return tagged
}

/**
 * Removes every Pod during an outage. With the map all workloads have to come back, and without it
 * those with digests. `checkMore` runs before the outage ends.
 */
export async function surviveOutage(
  story: Story,
  name: OutageName,
  checkMore?: () => Promise<void>,
): Promise<void> {
  const { project } = story
  const tagged = await listTagged(story)
  const blocked = usesMap(story) ? [] : tagged
  const audit = await project.audit()
  if (usesMap(story)) await expectAllForetold(story, audit)
  else expect(listBlocked(audit), 'the audit beforehand').toEqual(sortNames(blocked))
  const earlier = await shortenList(story)
  await OUTAGES[name](story, async () => {
    // The outage has lasted longer than the functions remember a signature or a key.
    await project.recycleCold()
    await expectRefreshKeeps(story, earlier)
    // Without KMS, mutate still pins a tag, and the list has the digest that its Pods ran.
    const canPin = name === 'KMS is down'
    const pods = await expectComingBack(story, tagged, canPin ? [] : blocked)
    if (usesMap(story)) expectMapped(story, pods, tagged, { canPin })
    await expectNoIntruder(story)
    await checkMore?.()
  })
  await project.recycle()
  await project.refresh()
  if (blocked.length > 0) await retryRefusedPods(story)
  if (usesMap(story)) await expectTemplatesUntouched(story)
}

/** By each entry that needs a verification: the hours for which it is valid. */
async function readVerified(story: Story): Promise<Record<string, string[]>> {
  const rules: { resources: string[]; resourceNames: string[]; verbs: string[] }[] = JSON.parse(
    await story.stage.plane.api('GET', ROLE),
  ).rules
  return Object.fromEntries(
    rules.flatMap(({ resources, resourceNames, verbs }) =>
      resourceNames
        .filter((name) => name.includes(`/${OWN}/`))
        .map((name) => [`${resources} ${name}`, verbs.slice(-1)]),
    ),
  )
}

/** Makes the entries three hours older, so that a renewal would show. */
async function shortenList(story: Story): Promise<Record<string, string[]>> {
  const { api } = story.stage.plane
  const { rules }: { rules: { verbs: string[] }[] } = JSON.parse(await api('GET', ROLE))
  await api('PATCH', ROLE, {
    rules: rules.map((rule) => ({ ...rule, verbs: rule.verbs.slice(0, -3) })),
  })
  return readVerified(story)
}

/** A refresh fails, and neither removes nor renews what it cannot verify. */
async function expectRefreshKeeps(story: Story, earlier: Record<string, string[]>): Promise<void> {
  const { code, stdout, stderr } = await story.project.run('sync --refresh-only -o json')
  expect(code, stdout + stderr).toBe(2)
  expect(JSON.parse(stdout).clusters[0].replacements).toMatchObject({
    status: 'failed',
    added: 0,
    removed: 0,
  })
  expect(earlier).not.toEqual({})
  expect(await readVerified(story)).toEqual(earlier)
}

/**
 * The workloads whose next Pod is refused, which only Countersign's webhooks may do. All are tried
 * at once, since a silent network lets each one wait.
 */
export async function listRefused(story: Story): Promise<string[]> {
  const lasting = listLasting(story)
  const answers = await Promise.all(lasting.map((each) => tryNextPod(story, each)))
  const refusals = answers.flatMap(({ refusal }) => refusal ?? [])
  expect(refusals, 'who has refused the next Pods').toEqual(refusals.map(() => BY_COUNTERSIGN))
  return sortNames(lasting.filter((_, at) => answers[at]?.refusal !== undefined))
}

/**
 * Removes every Pod, starts every CronJob and scales a Deployment up. Expects that the API server
 * stores the Pods of all workloads but `refused`, and calls the functions only for `tagged`, and
 * mutate for an exempt tag. With the map, it never calls validate. Returns the new Pods.
 */
async function expectComingBack(
  story: Story,
  tagged: readonly Workload[],
  refused: readonly Workload[],
): Promise<KubeObject[]> {
  const { plane, functions } = story.stage
  expect(await listRefused(story), 'the workloads that cannot get a Pod').toEqual(
    sortNames(refused),
  )
  const listPods = async (): Promise<KubeObject[]> =>
    JSON.parse(await plane.api('GET', locateKind('Pod'))).items
  const before = new Set((await listPods()).map(({ metadata }) => metadata.uid))
  const earlierCalls = functions.calls.length

  await story.removePods(story.workloads)
  const growing = story.find('mailer')
  await plane.api('PATCH', `${locate(growing)}/scale`, { spec: { replicas: ++growing.replicas } })
  story.asked.push(growing.name)

  const back = listLasting(story).filter((each) => !refused.includes(each))
  const listNewPods = async () =>
    (await listPods()).filter(({ metadata }) => !before.has(metadata.uid))
  const listNewApps = async () =>
    (await listNewPods()).map(({ metadata }) => metadata.labels?.app).sort()
  await expect
    .poll(listNewApps, {
      message: 'the Pods that have come back',
      timeout: COMING_BACK_MS,
      interval: 500,
    })
    .toEqual(back.flatMap(({ name, replicas }) => Array(replicas).fill(name)).sort())
  const isExemptTag = (image: string) => story.isExempt(image) && !image.includes('@')
  const called = functions.calls
    .slice(earlierCalls)
    .filter(({ request }) => request?.kind.kind === 'Pod')
    .map(({ phase, request }) => ({ phase, object: request?.object }))
    .filter(
      ({ phase, object }) => !(phase === 'mutate' && object && imagesOf(object).some(isExemptTag)),
    )
    .map(({ phase, object }) => ({ phase, app: object?.metadata.labels?.app }))
  const isExpected = ({ phase, app }: (typeof called)[number]) =>
    tagged.some(({ name }) => name === app) && (phase === 'mutate' || !usesMap(story))
  expect
    .soft(
      called.filter((each) => !isExpected(each)),
      'further calls of the functions',
    )
    .toEqual([])
  const pods = await listNewPods()
  await completeJob(story)
  return pods
}

/** A Job completes only once its controller has removed a finalizer from its Pod. The kubelet may be unable to pull, so this ends the Pod. */
async function completeJob(story: Story): Promise<void> {
  const { plane } = story.stage
  const list = async (kind: string): Promise<KubeObject[]> =>
    JSON.parse(await plane.api('GET', `${locateKind(kind, OWN)}?labelSelector=app=cleanup`)).items
  for (const { metadata } of await list('Pod')) {
    const where = `${locateKind('Pod', OWN)}/${metadata.name}/status`
    const { code, text } = await plane.send('PATCH', where, { status: { phase: 'Succeeded' } })
    // A CronJob keeps three finished Jobs, so the Pod of the oldest one may be gone by now.
    expect(code, text).toBeOneOf([200, 404])
  }
  await expect
    .poll(async () => (await list('Job')).filter(({ status }) => !status?.completionTime))
    .toEqual([])
}

/** Each of these Pods differs in one thing from a Pod that is admitted. */
async function expectNoIntruder(story: Story): Promise<void> {
  const { builds, injected } = story
  const good = renderGoodPod(story)
  const app = good.spec.containers![0]!
  const [unsigned, retired] = [`${OWN}/unsigned`, `${OWN}/by-older-key`].map(
    (repository) => builds.find(nameIntruder(story, repository)).pinned,
  )
  const extra = { name: 'extra', image: unsigned! }
  const pods = `${locateKind('Pod', OWN)}?labelSelector=app=mailer`
  const { ownerReferences } = JSON.parse(await story.stage.plane.api('GET', pods)).items[0].metadata
  const { annotations = {} } = (await story.read(story.find('mailer'))).metadata
  const intruders = {
    'a made-up owner': pod(unsigned!, { ...INTRUDER, ...MADE_UP_OWNER }),
    'copied annotations and owner': pod(unsigned!, { ...INTRUDER, annotations, ownerReferences }),
    'a copied owner and a forged mark': pod(nameIntruder(story), {
      ...INTRUDER,
      annotations: { [MARK]: `needed ${nameIntruder(story)}` },
      ownerReferences,
    }),
    'a retired key': pod(retired!, { ...INTRUDER, ...MADE_UP_OWNER }),
    'no owner': renderGoodPod(story, {}, { ownerReferences: [] }),
    'an extra container': renderGoodPod(story, { containers: [app, extra] }),
    'an extra init container': renderGoodPod(story, { initContainers: [extra] }),
    'a late injector': renderGoodPod(story, {}, { labels: { app: 'intruder', inject: 'agent' } }),
    ...(story.intent?.hasRules && renderViolators(story)),
  }
  const { agent } = injected
  injected.agent = unsigned!
  const answers = await Promise.all(
    Object.entries({ good, ...intruders }).map(async ([name, object]) => [
      name,
      (await story.tryCreating(object)).refusal ?? 'admitted',
    ]),
  ).finally(() => Object.assign(injected, { agent }))
  expect.soft(Object.fromEntries(answers), 'the answers to intruders').toEqual({
    good: 'admitted',
    ...Object.fromEntries(Object.keys(intruders).map((name) => [name, BY_COUNTERSIGN])),
  })
}

/** A controller doubles its wait after each refusal, so the runbook has them all try again. */
async function retryRefusedPods({ stage }: Story): Promise<void> {
  const line = readBlocks('operations.md', 'Let workloads in now', 'sh').find((block) =>
    block.startsWith('kubectl annotate'),
  )
  succeeded(await stage.project.shell(line!))
}
