import type { ContextPorts } from '../../../cluster/types.ts'
import type { Live } from '../../../engine/host-calls/types.ts'
import { createInstanceState, type InstanceState } from '../../../engine/instance.ts'
import type { Engine } from '../../../engine/types.ts'
import { createValidate } from '../../../engine/validate.ts'
import { AdmissionError, toAdmissionError } from '../../../errors.ts'
import { SEAL_TTL_MS } from '../../../limits/seal.ts'
import type { CompiledPolicy } from '../../../policy/types.ts'
import { type Evidence, listEvidence } from './evidence.ts'
import { listSkips, markEnded } from './exceptions.ts'
import { type ExemptImage, findExempt, listExempt } from './exempt-images.ts'
import { type ImageResult, listImageResults, type PolicyResult } from './image-results.ts'
import { type Pauses, withWorkTimeout } from './pauses.ts'
import { evaluateAssumed } from './pinning/assumed.ts'
import { createPinner, dependsOnPins, listAdmitting, type Pinner } from './pinning/pinner.ts'
import {
  dropDebugContainers,
  getRunningReference,
  hasDebugContainers,
  isDebugContainer,
  type RunningPod,
} from './pod.ts'
import { type AuditPlan, coversDebugContainers, whySkipped } from './policies.ts'
import { type PolicyUse, toPolicyUse } from './policy-use.ts'
import { exemptRebuiltTags, warnOfRebuiltTags } from './rebuilt-tags.ts'
import {
  type NextAdmission,
  Replay,
  type Results,
  toReplayedRequest,
  toRunningImages,
} from './replay.ts'
import type { AuditWarning, PodFinding } from './report.ts'
import {
  explainRestart,
  listRestartImages,
  noteNewPodPasses,
  noteOperatorAssumption,
  type Replacement,
} from './restart.ts'
import { toFindings } from './running.ts'
import { type PodRun, retryWithTags } from './same-content.ts'
import { TagLookup } from './tags.ts'
import { toTemplateFindings, withResolvedDigests } from './templates/findings.ts'
import { markUserDependent } from './user-dependent.ts'

/**
 * How long the evaluation of one Pod may take, in milliseconds: twice the longest webhook timeout.
 */
export const POD_TIMEOUT_MS = 60_000

/**
 * How many Pods of one cluster are evaluated at once, to hide latency without flooding a registry.
 */
export const CONCURRENT_PODS = 8

/** What a cluster's policies say about a Pod. */
export interface PodVerdict {
  passed: readonly string[]
  findings: readonly PodFinding[]
  evidence: readonly Evidence[]
  /** What may go wrong later, such as the end of a needed exception. */
  warnings?: readonly AuditWarning[]
  /** The exempt images under policies that fail or cannot decide, which report no `skip`. */
  exempt?: readonly ExemptImage[]
  /** The keys of the image policies that would fail the replacement of a running Pod. */
  deniesNext?: readonly string[]
  /** What each policy covered. It is absent if no policy was evaluated. */
  uses?: readonly PolicyUse[]
  /** Only an evaluator with `countsImages` has any, and only for a running Pod. */
  imageResults?: readonly ImageResult[]
}

export interface EvaluationPorts {
  live: Live
  context: ContextPorts
  /** Epoch milliseconds. */
  now: () => number
  signal: AbortSignal
  /** Set if `live` waits for hosts that ask for a pause. */
  pauses?: Pauses | undefined
}

/** The validate phase of these image policies, without a seal. */
export function createAuditValidate(
  policies: readonly CompiledPolicy[],
  ports: Omit<EvaluationPorts, 'signal'>,
): Engine['validate'] {
  return createValidate(createAuditInstance(policies, ports))
}

/** Plans that differ only in their enabled exceptions can share this instance. */
export function createPlanInstance(plan: AuditPlan, ports: EvaluationPorts): InstanceState {
  const policies = [...plan.policies.values()].map(({ policy }) => policy)
  return createAuditInstance(policies, ports)
}

/** Plans that differ only in their enabled exceptions can share this too. */
export function createPlanPinner(plan: AuditPlan, ports: EvaluationPorts): Pinner {
  return createPinner(plan, createAuditInstance(listAdmitting(plan), ports))
}

/** Creates the engine state for evaluating these image policies. It has no seal key. */
export function createAuditInstance(
  policies: readonly CompiledPolicy[],
  { live, context, now }: Omit<EvaluationPorts, 'signal'>,
): InstanceState {
  return createInstanceState({
    policies,
    live: async () => withEverySignature(live),
    context: async () => context,
    outcomes: { onMissing: 'verify', lifetimeMs: SEAL_TTL_MS },
    now,
  })
}

/** Gives the instance that is evaluated in the place of another. */
export type Watch = (instance: InstanceState) => InstanceState

interface EvaluatorOptions {
  countsImages?: boolean
  instance?: InstanceState
  watch?: Watch
  /** Without it, validate stands in for mutate. */
  pin?: Pinner | undefined
}

/**
 * Returns the function that evaluates a Pod. It never rejects: an error is an `unknown` finding.
 */
export function createPodEvaluator(
  plan: AuditPlan,
  ports: EvaluationPorts,
  {
    countsImages = false,
    instance = createPlanInstance(plan, ports),
    watch = (same) => same,
    pin,
  }: EvaluatorOptions = {},
) {
  const { live } = ports
  const validate = createValidate(watch(instance))
  const needsPins = dependsOnPins(plan)
  const evaluateAs = async (pod: RunningPod, replacement: Replacement): Promise<PodVerdict> => {
    const evaluate = async (own: AbortSignal) => {
      const tags = new TagLookup(live, own)
      const listsSigned = countsImages && !pod.isTemplate
      const toRun = (each: RunningPod, next?: NextAdmission) => ({
        pod: each,
        replay: new Replay(each, plan, validate, own, {
          listsSigned,
          addedDigests: replacement.addedDigests,
          next,
        }),
        tags,
      })
      const created = dropDebugContainers(pod)
      const next = await foretell(created, replacement, own)
      const verdict = await evaluatePod(plan, toRun(created, next), replacement)
      if (!hasDebugContainers(pod)) return verdict
      return addDebugContainers(verdict, plan, toRun(pod), replacement)
    }
    try {
      // A template has containers, but their images may all be blank.
      if (pod.containers.length === 0 && pod.isTemplate)
        return { passed: [], findings: [], evidence: [] }
      if (pod.containers.length === 0)
        throw new AdmissionError('IMAGE_LIST_INVALID', 'the Pod has no containers')
      return await withWorkTimeout(ports, POD_TIMEOUT_MS, 'verifying the images', evaluate)
    } catch (thrown) {
      const { message } = toAdmissionError(thrown, 'auditing a Pod')
      const images = toRunningImages(pod.containers)
      const finding = { type: 'unknown' as const, message, images, reasons: [] }
      return { passed: [], findings: [finding], evidence: [] }
    }
  }
  /** Gives undefined if validate has to stand in for mutate, as it does to report a tag that is gone. */
  async function foretell(pod: RunningPod, replacement: Replacement, signal: AbortSignal) {
    const { hasPinnedTemplate, addedDigests } = replacement
    const { exceptions, pinning } = plan
    if (!pin || pinning?.pin === 'nothing' || !(hasPinnedTemplate || needsPins)) return undefined
    const images = listRestartImages(pod, replacement)
    const sent = toReplayedRequest(pod, images, addedDigests)
    const { request, failures } = await pin(sent, signal, exceptions && { exceptions })
    if (failures.length > 0) return undefined
    return { images, request: hasPinnedTemplate ? { ...request, addedDigests: [] } : request }
  }
  return (pod: RunningPod, replacement: Replacement) =>
    evaluateAssumed(replacement, (each) => evaluateAs(pod, each))
}

/**
 * Makes the verifier check every signature, because an image does not depend on an old version of a
 * key if a newer version has signed it too.
 */
function withEverySignature({ verifier, ...live }: Live): Live {
  const verifyImage: typeof verifier.verifyImage = (image, attestor, context) =>
    verifier.verifyImage(
      image,
      attestor,
      'allVersions' in attestor ? { ...context, thorough: true } : context,
    )
  return { ...live, verifier: { ...verifier, verifyImage } }
}

async function evaluatePod(
  plan: AuditPlan,
  run: PodRun,
  replacement: Replacement,
): Promise<PodVerdict> {
  const { pod, replay } = run
  // A Pod that does not exist yet has no running digests, so only its creation is evaluated.
  if (pod.isTemplate)
    return toTemplateVerdict(plan, await replay.run(pod.containers.map(({ image }) => image)), run)
  const references = pod.containers.map(getRunningReference)
  const asRunning = await replay.run(references)
  const images = listRestartImages(pod, replacement)
  const asRestarted = await replay.run(images)
  const passed: string[] = []
  const findings: PodFinding[] = []
  const evidence: Evidence[] = []
  const results: PolicyResult[] = []
  const deniesNext = [...asRestarted].flatMap(([key, { status }]) => (status === 'fail' ? key : []))
  const exempt: ExemptImage[] = []
  for (const key of new Set([...asRunning.keys(), ...asRestarted.keys()])) {
    const planned = plan.policies.get(key)
    if (planned === undefined || whySkipped(planned.policy) !== undefined) continue
    const first = await replay.getResult(key, references)
    const result = await replay.getResult(key, images)
    const retried = first && (await retryWithTags(first, planned.policy, run))
    const running =
      retried && (await exemptRebuiltTags(retried, planned.policy, run, { plan, replacement }))
    let own = running ? toFindings(running, pod) : []
    if (running && result?.status === 'pass') own = noteNewPodPasses(own, running, replacement)
    // A Pod without a controller is not sent again with the earlier build of its exempt tag.
    const isSettled = own.length > 0 || (running?.rebuilt && replacement.followedTags.length === 0)
    if (!isSettled && result && result.status !== 'pass' && result.status !== 'skip') {
      const finding = await explainRestart({ result, images }, running, planned.policy, run)
      own = [noteOperatorAssumption(finding, replacement)]
    }
    // While a registry is down, an exception for a tag applies only to the Pod's restart.
    if (own.length > 0 && result) exempt.push(...(await findExempt(result, planned.policy, run)))
    const ended = running?.result.endedExceptions ? running.result : result
    const found = markUserDependent(markEnded(own, ended), planned, running)
    if (running) found.push(...listSkips(running.result, running.containers))
    findings.push(...found)
    if (found.length === 0 && running?.result.status === 'pass') passed.push(key)
    if (running) evidence.push(...listEvidence(running, pod))
    if (running) results.push({ planned, running })
  }
  const uses = results.map(({ running }) => toPolicyUse(running.result))
  const imageResults = await listImageResults(results, run)
  const warnings = results.flatMap(({ running }) => warnOfRebuiltTags(running))
  const verdict = { passed, findings, evidence, uses, imageResults, warnings, deniesNext }
  return { ...verdict, ...(exempt.length > 0 && { exempt }) }
}

/**
 * Adds the findings about the Pod's debug containers, from the policies that apply to
 * `kubectl debug`.
 */
async function addDebugContainers(
  created: PodVerdict,
  plan: AuditPlan,
  run: PodRun,
  replacement: Replacement,
): Promise<PodVerdict> {
  const { pod, replay } = run
  const passed = new Set(created.passed)
  const findings = [...created.findings]
  const evidence = [...created.evidence]
  const uses = [...(created.uses ?? [])]
  const results: PolicyResult[] = []
  for (const [key, first] of await replay.run(pod.containers.map(getRunningReference))) {
    const planned = plan.policies.get(key)
    if (planned === undefined || !coversDebugContainers(planned.policy)) continue
    const retried = await retryWithTags(first, planned.policy, run)
    const running = await exemptRebuiltTags(retried, planned.policy, run, { plan, replacement })
    const own = markEnded(toFindings(running, pod), running.result)
    const found = markUserDependent(own, planned, running)
    found.push(...listSkips(running.result, running.containers))
    findings.push(...found.flatMap((each) => dropReported(each, created.findings)))
    if (found.length > 0) passed.delete(key)
    evidence.push(...listEvidence(running, pod))
    uses.push(toPolicyUse(running.result))
    results.push({ planned, running })
  }
  const added = await listImageResults(results, run, isDebugContainer)
  const imageResults = [...(created.imageResults ?? []), ...added]
  const rebuilt = results.flatMap(({ running }) => warnOfRebuiltTags(running))
  const warnings = [...(created.warnings ?? []), ...rebuilt]
  return { ...created, passed: [...passed], findings, evidence, uses, imageResults, warnings }
}

/** The request that adds a debug container has the other containers too, which are reported once. */
function dropReported(finding: PodFinding, reported: readonly PodFinding[]): PodFinding[] {
  const same = reported.filter(
    ({ type, policy }) => type === finding.type && policy === finding.policy,
  )
  const isNew = ({ image }: { image: string }) =>
    !same.some(({ images }) => images.some((each) => each.image === image))
  const images = finding.images.filter(isNew)
  if (same.length > 0 && images.length === 0) return []
  return [{ ...finding, images, reasons: finding.reasons.filter(isNew) }]
}

/** Reads the results for the Pod of a template, or for the workload that `subject` names. */
export async function toTemplateVerdict(
  plan: AuditPlan,
  results: Results,
  run: Omit<PodRun, 'replay'>,
  subject?: string,
): Promise<PodVerdict> {
  const { pod } = run
  const passed: string[] = []
  const findings: PodFinding[] = []
  const evidence: Evidence[] = []
  const uses: PolicyUse[] = []
  const exempt: ExemptImage[] = []
  for (const [key, result] of results) {
    const planned = plan.policies.get(key)
    if (planned === undefined || whySkipped(planned.policy) !== undefined) continue
    const created = withResolvedDigests(result, run)
    const own = await toTemplateFindings(result, planned.policy, run, subject)
    const found = [
      ...markUserDependent(markEnded(own, result), planned, created),
      ...listSkips(result, pod.containers),
    ]
    findings.push(...found)
    if (found.length === 0 && result.status === 'pass') passed.push(key)
    evidence.push(...listEvidence(created, pod))
    uses.push(toPolicyUse(result))
    if (own.length > 0) exempt.push(...listExempt(result, pod.containers))
  }
  return { passed, findings, evidence, uses, ...(exempt.length > 0 && { exempt }) }
}
