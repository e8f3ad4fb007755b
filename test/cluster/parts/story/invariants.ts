import { expect } from 'vitest'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import type { StatusReport } from '#shared/tools/fleet/status/report.ts'
import { imagesOf, pod, workload } from '../objects.ts'
import type { Key } from './builds.ts'
import { renderNextPod } from './next-pod.ts'
import { NOT_SIGNED } from './project.ts'
import { INTRUDER, MADE_UP_OWNER, renderViolators } from './rules.ts'
import { type Answer, DOWN, type Story } from './story.ts'
import { OWN, TOOLS, type ToolName, type Workload } from './workloads.ts'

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

export interface Checks {
  /** Only these tools apply again. */
  tools?: readonly ToolName[]
  /** The step changes no policy and holds the commands to what they foretell, so `audit` and `status` do not run again. */
  hasOwnForecast?: boolean
}

/** Checks what has to hold after every step. A broken invariant fails the step, and the story goes on. */
export async function checkInvariants(
  story: Story,
  { tools, hasOwnForecast = false }: Checks,
): Promise<void> {
  await story.settle()
  // New functions and the audit call KMS with a short timeout, so the tools do not run beside them.
  await checkIntruders(story)
  await checkToolsApplyAgain(story, tools)
  const audit = hasOwnForecast ? undefined : await checkForecasts(story)
  if (audit !== undefined && story.intent?.hasList) await checkOutageForecast(story, audit)
  // The tools may have restarted something just now.
  await checkStarts(story)
}

/** Checks what the kubelet has started in a step, and ends that step. */
export async function checkStarts(story: Story): Promise<void> {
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
    const objects = {
      Pod: pod(image, INTRUDER),
      'Pod with a made-up owner': pod(image, { ...INTRUDER, ...MADE_UP_OWNER }),
      Deployment: workload('Deployment', image, INTRUDER),
    }
    for (const [kind, object] of Object.entries(objects)) {
      const { refusal, warnings } = await story.tryCreating(object)
      const answer = refusal === undefined ? `admitted ${warnings}` : `refused ${refusal}`
      expect
        .soft(answer, `invariant 1: a ${kind} with ${repository}`)
        .toMatch(getExpectedAnswer(story, image))
    }
  }
  if (!story.intent?.hasRules) return
  for (const [policy, violator] of Object.entries(renderViolators(story))) {
    const { refusal = 'admitted' } = await story.tryCreating(violator)
    // The Pod with a vendor's image may lack a signature too, and either webhook may answer first.
    const lacksSignature = imagesOf(violator).some((image) => story.lacksSignature(image))
    expect
      .soft(refusal, `invariant 1: a Pod that breaks ${policy}`)
      .toMatch(lacksSignature ? /Policy \S+ failed/ : `Policy ${policy} failed`)
  }
}

function getExpectedAnswer(story: Story, image: string): RegExp {
  if (!story.lacksSignature(image)) return /^admitted $/
  const verdict = story.intent?.denies ? 'refused' : 'admitted'
  return new RegExp(`^${verdict} .*Policy signed-images failed: ${NOT_SIGNED}`)
}

/** Invariant 2: no Pod has restarted, and no Job has run again, unless the step asked for that. */
function checkRestarts({ starts, asked }: Story): void {
  expect
    .soft(starts.map(({ app }) => app).sort(), 'invariant 2: the Pods that have started')
    .toEqual([...asked].sort())
}

/** Invariant 3: every tool can apply again, and after that finds nothing to change. */
export async function checkToolsApplyAgain(
  { tools }: Story,
  names: readonly ToolName[] = TOOLS,
): Promise<void> {
  await Promise.all(
    names.map(async (name) => {
      const left = await tools[name].applyAgain().catch((error) => `it cannot apply: ${error}`)
      expect.soft(left, `invariant 3: what ${name} finds to change`).toBe('')
    }),
  )
}

/** Invariant 4: what the commands have foretold is what the API server does with each workload's next Pod. */
async function checkForecasts(story: Story): Promise<AuditReport | undefined> {
  if (story.intent === undefined) return undefined
  const [audit] = await Promise.all([story.project.audit(), checkStatus(story)])
  const lasting = listLasting(story)
  // A ValidatingPolicy also has the audit evaluate finished Jobs.
  const audited = audit.clusters
    .flatMap(({ workloads }) => workloads)
    .filter(({ kind }) => kind !== 'Job' || !story.intent?.hasRules)
  expect.soft(sortNames(audited), 'invariant 4: the audited workloads').toEqual(sortNames(lasting))

  const { refused, warned } = await tryNextPods(story)
  const { denies } = story.intent
  // The findings tell a wrong forecast from a service that did not answer.
  const findings = JSON.stringify(audited.flatMap((each) => each.findings).slice(0, 3))
  const ofAudit = { source: `the audit, which has found ${findings}`, failing: listFailing(audit) }
  for (const { source, failing } of [...story.forecasts, ofAudit]) {
    expect
      .soft({ refused, warned }, `invariant 4: the next Pods, against ${source}`)
      .toEqual(denies ? { refused: failing, warned: [] } : { refused: [], warned: failing })
  }
  return audit
}

/** Invariant 4, with the list: without the functions, exactly the workloads that the audit has named get no Pod. */
async function checkOutageForecast(story: Story, audit: AuditReport): Promise<void> {
  const { refused } = await story.stage.functions.while(DOWN, () => tryNextPods(story))
  expect.soft(refused, 'invariant 4: the next Pods in an outage').toEqual(listBlocked(audit))
}

/** Status has to call the cluster protected, and count the policy as denying just if an unsigned Pod is refused. */
async function checkStatus(story: Story): Promise<void> {
  const { code, stdout, stderr } = await story.project.run('status -o json')
  const said = `invariant 4: the exit code of status\n${stdout}${stderr}`
  const { problems, files } = (JSON.parse(stdout) as StatusReport).clusters[0]!
  const failures = problems.filter(({ level }) => level === 'fail').map(({ type }) => type)
  // Without the map, the list comes before the templates are pinned. That step expects the failure.
  const mayWait = story.pin === 'workloads' && !story.hasDefaultDeny
  if (!mayWait || failures.join() !== 'replacements-unpinned') expect.soft(code, said).toBe(0)
  const unsigned = pod(nameIntruder(story), INTRUDER)
  const { refusal } = await story.tryCreating(unsigned)
  const rules = story.intent?.hasRules ? Object.keys(renderViolators(story)) : []
  const denying = [...files.deny]
  expect
    .soft(denying.sort(), 'invariant 4: what status counts as denying')
    .toEqual(refusal === undefined ? rules : [...rules, 'signed-images'])
}

/** The workloads of an audit that fail or cannot restart, or of which it cannot tell. */
export function listFailing({ clusters }: AuditReport): string[] {
  const types = ['fail', 'cannot-restart', 'unknown']
  const all = clusters.flatMap(({ workloads }) => workloads)
  return sortNames(all.filter(({ findings }) => findings.some(({ type }) => types.includes(type))))
}

/** The workloads of which an audit says that they would not come back in an outage. */
export function listBlocked({ clusters }: AuditReport): string[] {
  const groups = clusters.flatMap(({ replacements }) => replacements?.blocked ?? [])
  return [...new Set(sortNames(groups.flatMap(({ workloads }) => workloads)))]
}

export function sortNames(workloads: readonly { name: string }[]): string[] {
  return workloads.map(({ name }) => name).sort()
}

/** The workloads that may need a Pod again, which a finished Job does not. */
export function listLasting({ workloads }: Story): Workload[] {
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
  return story.tryCreating(await renderNextPod(story, each), each.namespace)
}
