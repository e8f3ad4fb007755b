import { isControllerOwned } from '../admission/owner.ts'
import { isMirrorPod, isPatchableIfUnowned } from '../admission/patchable.ts'
import { denied } from '../admission/response.ts'
import { toAdmissionError } from '../errors.ts'
import { lazy } from '../lazy.ts'
import { getImages } from '../policy/images.ts'
import type { PreparedPolicy } from '../policy/prepare.ts'
import { createView, type RequestView } from '../policy/request-view.ts'
import { isImageScope, isValidatingKind, type PolicyScope } from '../policy/types.ts'
import { bringsImages } from '../policy/update/new-images.ts'
import { emptySeal, type IncomingSeal, openIncomingSeal } from '../seal/incoming.ts'
import { applyPolicies } from './apply-policies.ts'
import { type Applied, evaluateAll, type Finding } from './evaluation.ts'
import { CallCache } from './host-calls/call-cache.ts'
import type { EngineRun, InstanceState } from './instance.ts'
import {
  canBeSealed,
  canCarrySeal,
  checkOutcomesAnnotation,
  failUnevaluated,
} from './on-missing.ts'
import { policiesToJudge } from './policies-to-judge.ts'
import { lacksEvidence, requireEvidence, verifyExemptImages } from './required.ts'
import type { Engine, EngineDecision } from './types.ts'
import { toDecision, unvalidated } from './verdict.ts'

/** The ordinary flow. `others` are findings of other kinds of policy, and are decided along with these. */
async function validateImages(
  view: RequestView,
  run: EngineRun,
  others: readonly Finding[],
): Promise<EngineDecision> {
  const matched = await matchPolicies(view, run)
  const refusal = matched.needsSeal && checkOutcomesAnnotation(view.request, matched.policies)
  if (refusal) return denied(refusal)
  const seal = await openSeal(matched, view, run)
  const evaluation = await evaluatePolicies(matched, view, seal, run)
  const explained = await explainFailures(evaluation, view, seal, run)
  const findings = matched.isNew ? explained.findings : await excuseOldFailures(explained, run)
  const decision = toDecision(
    excuseMirrorPod([...findings, ...others], view),
    run.resolver,
    seal.use,
  )
  const warnings = warnOfSkipped(matched, view)
  return warnings.length === 0
    ? decision
    : { ...decision, warnings: [...decision.warnings, ...warnings] }
}

/**
 * The validate phase: evaluates the policies on the final object, with facts from the seal and live
 * for the rest, and decides. It never throws for anything a request can cause; any error denies.
 */
export function createValidate(instance: InstanceState): Engine['validate'] {
  const hasCustom = instance.options.policies.some(({ autogen }) => autogen === 'extract')
  return async (request, call) => {
    try {
      const view = createView(request)
      const run = { call, instance, resolver: instance.createResolver(call, request) }
      if (!hasCustom) return await validate(view, run, [])
      const { judgeCustomWorkload } = await loadCustomWorkloads()
      return await validate(view, run, await judgeCustomWorkload(view, run, judgeTemplate))
    } catch (thrown) {
      return unvalidated(toAdmissionError(thrown, 'validating'))
    }
  }
}

const loadCustomWorkloads = lazy(() => import('./custom-workloads.ts'))
const loadValidating = lazy(() => import('./validating.ts'))

/** Chooses the flow. `custom` are the findings about the Pod templates of a custom workload. */
function validate(
  view: RequestView,
  run: EngineRun,
  custom: readonly Finding[],
): Promise<EngineDecision> {
  const { scope, stale } = run.call
  if (stale !== undefined) return validateStale(view, run, custom)
  return isImageScope(scope) ? validateImages(view, run, custom) : validateOthers(view, run, custom)
}

async function validateOthers(
  view: RequestView,
  run: EngineRun,
  custom: readonly Finding[],
): Promise<EngineDecision> {
  const { judgeValidating } = await loadValidating()
  const findings = [...(await judgeValidating(view, run)), ...custom]
  return toDecision(excuseMirrorPod(findings, view), run.resolver, { status: 'unused' })
}

/** A stale webhook may be the only one that sends the request, so it gets the policies of every kind. */
async function validateStale(
  view: RequestView,
  run: EngineRun,
  custom: readonly Finding[],
): Promise<EngineDecision> {
  const under = (scope: PolicyScope): EngineRun => ({ ...run, call: { ...run.call, scope } })
  const others = !run.instance.options.policies.some(({ kind }) => isValidatingKind(kind))
    ? []
    : await (await loadValidating()).judgeValidating(view, under('vpol'))
  return validateImages(view, under('ivpol'), [...others, ...custom])
}

/** Judges the Pod of a custom workload's template. Mutate leaves such workloads alone, so there is no seal. */
async function judgeTemplate(pod: RequestView, run: EngineRun): Promise<readonly Finding[]> {
  if (!isImageScope(run.call.scope)) return (await loadValidating()).judgeValidating(pod, run)
  const matched = { ...(await matchPolicies(pod, run)), needsSeal: false }
  const seal = emptySeal({ status: 'unused' })
  const evaluated = await evaluatePolicies(matched, pod, seal, run)
  const evaluation = await explainFailures(evaluated, pod, seal, run)
  return matched.isNew ? evaluation.findings : excuseOldFailures(evaluation, run)
}

interface Matched extends Applied {
  /** The policies whose constraints match, but which do not have to judge this request. */
  skipped: readonly PreparedPolicy[]
  /** The request brings in an image. */
  isNew: boolean
  /** Only the seal may vouch for its images (`onMissing: deny`). */
  needsSeal: boolean
}

async function matchPolicies(view: RequestView, run: EngineRun): Promise<Matched> {
  const { call, instance } = run
  const selected = await instance.select(view.request, call)
  const isNew = await bringsImages(selected, view)
  const concerned = await policiesToJudge(selected, view, isNew, run)
  const { policies, exemptions, findings } = await applyPolicies(concerned, view, run)
  const skipped = selected.filter((each) => !concerned.includes(each))
  const needsSeal =
    instance.options.outcomes.onMissing === 'deny' && isNew && canCarrySeal(view.request)
  return { policies, exemptions, findings, skipped, isNew, needsSeal }
}

async function openSeal(
  { policies }: Matched,
  { request }: RequestView,
  { call, instance, resolver }: EngineRun,
): Promise<IncomingSeal> {
  if (policies.length === 0) return emptySeal({ status: 'unused' })
  const seal = await openIncomingSeal(request, call, instance.options)
  resolver.noteUnresponsive(seal.opened)
  return seal
}

interface Evaluation {
  findings: readonly Finding[]
  /** The evaluated request, with the digests of tags that mutate left as written. */
  view: RequestView
  callCache: CallCache
  exemptions: Applied['exemptions']
}

const loadKeptTags = lazy(() => import('./kept-tags.ts'))

async function evaluatePolicies(
  { policies, exemptions, findings: settled, skipped, isNew, needsSeal }: Matched,
  sent: RequestView,
  seal: IncomingSeal,
  run: EngineRun,
): Promise<Evaluation> {
  const { call, resolver } = run
  const callCache = new CallCache(seal.facts, {
    isSealed: (image) => needsSeal && canBeSealed(image, sent),
  })
  const leavesTags = call.pin !== undefined || isControllerOwned(sent.request)
  const mayKeepTags = leavesTags && isNew && isPatchableIfUnowned(sent.request)
  const evaluate = async (some: Pick<Applied, 'policies' | 'exemptions'>) => {
    if (mayKeepTags)
      return (await loadKeptTags()).evaluateAsPinned(some, sent, run, { seal, callCache })
    const options = { callCache, resolver, exemptions: some.exemptions }
    return { findings: await evaluateAll(some.policies, sent, options), view: sent }
  }
  const missing = needsSeal ? failUnevaluated(policies, seal.facts) : []
  const covered = policies.filter((policy) => !missing.some(({ prepared }) => prepared === policy))
  const { findings, view } = await evaluate({ policies: covered, exemptions })
  if (skipped.length > 0 && findings.some((each) => lacksEvidence(each, callCache))) {
    // Policies that do not judge this request may still supply evidence that others require.
    await evaluate(await applyPolicies(skipped, sent, run))
  }
  const found = [...settled, ...missing, ...findings]
  await verifyExemptImages(found, view, { callCache, resolver })
  const all = requireEvidence(found, view, callCache)
  return { findings: all, view, callCache, exemptions }
}

async function explainFailures(
  evaluation: Evaluation,
  { request }: RequestView,
  seal: IncomingSeal,
  run: EngineRun,
): Promise<Evaluation> {
  const { findings } = evaluation
  if (findings.every(isPass)) return evaluation
  const { explain } = await import('./messages/explain.ts')
  return {
    ...evaluation,
    findings: await explain(findings, { ...run, ...evaluation, request, seal }),
  }
}

/** An update without a new image is not denied for what the old object failed too. */
async function excuseOldFailures(
  { findings, view, callCache }: Evaluation,
  { call, instance, resolver }: EngineRun,
): Promise<readonly Finding[]> {
  if (findings.every(isPass)) return findings
  const { markPreexisting } = await import('./existing/preexisting.ts')
  const options = { callCache, resolver, now: instance.options.now, enabled: call.exceptions }
  return markPreexisting(findings, view, options)
}

/** An admitted mirror Pod shows in `kubectl get pods` and in an audit. */
function excuseMirrorPod(
  findings: readonly Finding[],
  { request }: RequestView,
): readonly Finding[] {
  if (!isMirrorPod(request)) return findings
  return findings.map((each) => (isPass(each) ? each : { ...each, excuse: 'mirror-pod' }))
}

function isPass({ status }: Finding): boolean {
  return status === 'pass'
}

/** Warns that the images of a ReplicaSet without replicas were not checked. A policy that only audits never warns. */
function warnOfSkipped({ skipped, isNew }: Matched, view: RequestView): string[] {
  if (!isNew || isControllerOwned(view.request)) return []
  return skipped.flatMap((prepared) => {
    const { name, validationActions } = prepared.policy
    const images = getImages(prepared, view)
    const hasImages = images.status === 'error' || images.all.length > 0
    return hasImages && validationActions.some((action) => action !== 'Audit')
      ? `Policy ${name} skipped: the ReplicaSet has no replicas; its Pods are checked when it is scaled up`
      : []
  })
}
