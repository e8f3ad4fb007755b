import { expect } from 'vitest'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import { imagesOf, ownedBy, pod, workload } from '../objects.ts'
import type { Key } from './builds.ts'
import { renderDatabasePod } from './stand-ins/operators.ts'
import type { Answer, Story } from './story.ts'
import { OWN, type Workload } from './workloads.ts'

/** The images that somebody tries to get in after every step. */
const INTRUDERS: { repository: string; key?: Key }[] = [
  { repository: `${OWN}/unsigned` },
  { repository: `${OWN}/by-older-key`, key: 'older' },
  { repository: `${OWN}/by-project-key`, key: 'image-signing' },
  { repository: 'stranger/unsigned' },
]

export const nameIntruder = ({ stage }: Story, repository = `${OWN}/unsigned`) =>
  `${stage.registry.host}/${repository}:1`

export async function pushIntruders(story: Story): Promise<void> {
  for (const { repository, key } of INTRUDERS)
    await story.builds.push(nameIntruder(story, repository), key)
}

/** Checks what has to hold after every step. A broken invariant fails the step, and the story goes on. */
export async function checkInvariants(story: Story): Promise<void> {
  await story.settle()
  await Promise.all([
    checkToolsApplyAgain(story),
    checkIntruders(story).then(() => checkForecasts(story)),
  ])
  // The tools may have restarted something just now.
  await story.settle()
  checkStartedImages(story)
  checkRestarts(story)
  for (const list of [story.starts, story.asked, story.forecasts]) list.length = 0
}

/** Invariant 1, for what the kubelet has pulled: no unsigned image that a denying policy covers has got in. */
function checkStartedImages({ starts }: Story): void {
  const [forbidden, unpinned] = (['forbidden', 'unpinned'] as const).map((list) =>
    starts.flatMap((start) => start[list]),
  )
  expect.soft(forbidden, 'invariant 1: images that ran without a trusted signature').toEqual([])
  expect.soft(unpinned, 'invariant 1: covered images that the node pulled by tag').toEqual([])
}

/** Invariant 1, for what somebody tries: exactly the images without a signature are refused, or warned of in a trial. */
async function checkIntruders(story: Story): Promise<void> {
  for (const { repository } of INTRUDERS) {
    const image = nameIntruder(story, repository)
    for (const kind of ['Pod', 'Deployment'] as const) {
      const object = workload(kind, image, { name: 'intruder' })
      const { refusal, warnings } = await story.tryCreating(object)
      const answer = refusal === undefined ? `admitted ${warnings}` : `refused ${refusal}`
      expect
        .soft(answer, `invariant 1: a ${kind} with ${repository}`)
        .toMatch(getExpectedAnswer(story, image))
    }
  }
}

function getExpectedAnswer(story: Story, image: string): RegExp {
  if (!story.lacksSignature(image)) return /^admitted $/
  const verdict = story.intent?.denies ? 'refused' : 'admitted'
  return new RegExp(`^${verdict} .*Policy signed-images failed: not signed by the key`)
}

/** Invariant 2: no Pod has restarted, and no Job has run again, unless the step asked for that. */
function checkRestarts({ starts, asked }: Story): void {
  expect
    .soft(starts.map(({ app }) => app).sort(), 'invariant 2: the Pods that have started')
    .toEqual([...asked].sort())
}

/** Invariant 3: every tool can apply again, and after that finds nothing to change. */
async function checkToolsApplyAgain({ tools }: Story): Promise<void> {
  await Promise.all(
    Object.entries(tools).map(async ([name, tool]) => {
      const left = await tool.applyAgain().catch((error) => `it cannot apply: ${error}`)
      expect.soft(left, `invariant 3: what ${name} finds to change`).toBe('')
    }),
  )
}

/** Invariant 4: what the commands have foretold is what the API server does with each workload's next Pod. */
async function checkForecasts(story: Story): Promise<void> {
  if (story.intent === undefined) return
  const [audit] = await Promise.all([story.project.audit(), checkStatus(story)])
  const lasting = listLasting(story)
  const audited = audit.clusters.flatMap(({ workloads }) => workloads.map(({ name }) => name))
  expect.soft(audited.sort(), 'invariant 4: the audited workloads').toEqual(sortNames(lasting))

  const { refused, warned } = await tryNextPods(story)
  const { denies } = story.intent
  const forecasts = [...story.forecasts, { source: 'the audit', failing: listFailing(audit) }]
  for (const { source, failing } of forecasts) {
    expect
      .soft({ refused, warned }, `invariant 4: the next Pods, against ${source}`)
      .toEqual(denies ? { refused: failing, warned: [] } : { refused: [], warned: failing })
  }
}

/** Status has to call the cluster protected, and count the policy as denying just if an unsigned Pod is refused. */
async function checkStatus(story: Story): Promise<void> {
  const { code, stdout, stderr } = await story.project.run('status -o json')
  expect.soft(code, `invariant 4: the exit code of status\n${stdout}${stderr}`).toBe(0)
  const unsigned = pod(nameIntruder(story), { name: 'intruder' })
  const { refusal } = await story.tryCreating(unsigned)
  expect
    .soft(JSON.parse(stdout).clusters[0].files.deny, 'invariant 4: what status counts as denying')
    .toEqual(refusal === undefined ? [] : ['signed-images'])
}

/** The workloads of an audit that fail or cannot restart, or of which it cannot tell. */
export function listFailing({ clusters }: AuditReport): string[] {
  const types = ['fail', 'cannot-restart', 'unknown']
  const all = clusters.flatMap(({ workloads }) => workloads)
  return sortNames(all.filter(({ findings }) => findings.some(({ type }) => types.includes(type))))
}

export function sortNames(workloads: readonly { name: string }[]): string[] {
  return workloads.map(({ name }) => name).sort()
}

/** The workloads that may need a Pod again, which a finished Job does not. */
function listLasting({ workloads }: Story): Workload[] {
  return workloads.filter(({ kind }) => kind !== 'Job')
}

/** The names of the workloads whose next Pod is refused, and of those whose next Pod gets a warning. */
export async function tryNextPods(story: Story): Promise<{ refused: string[]; warned: string[] }> {
  const answers = new Map<Workload, Answer>()
  for (const each of listLasting(story)) answers.set(each, await tryNextPod(story, each))
  const list = (test: (answer: Answer) => boolean) =>
    sortNames([...answers].filter(([, answer]) => test(answer)).map(([each]) => each))
  return {
    refused: list(({ refusal }) => refusal !== undefined),
    warned: list(({ warnings }) => warnings.length > 0),
  }
}

/** Sends the Pod that the workload's controller would make now, through the injectors too. */
export async function tryNextPod(story: Story, each: Workload): Promise<Answer> {
  const stored = await story.read(each)
  const name = `${each.name}-next`
  if (each.kind === 'Database') {
    const next = renderDatabasePod(stored)
    return story.tryCreating({ ...next, metadata: { ...next.metadata, name } }, each.namespace)
  }
  const { metadata, spec } = (stored.spec.jobTemplate ?? stored).spec.template!
  const between: Partial<Record<Workload['kind'], object>> = {
    Deployment: { apiVersion: 'apps/v1', kind: 'ReplicaSet' },
    Rollout: { apiVersion: 'apps/v1', kind: 'ReplicaSet' },
    CronJob: { apiVersion: 'batch/v1', kind: 'Job' },
  }
  const owner = ownedBy({ ...stored, ...between[each.kind] })
  const next = pod(imagesOf(stored)[0]!, { ...metadata, name, ...owner }, spec)
  return story.tryCreating(next, each.namespace)
}
