import { isControllerOwned } from '../admission/owner.ts'
import { denied } from '../admission/response.ts'
import { toAdmissionError } from '../errors.ts'
import { getPodTemplate } from '../image/extract.ts'
import { lazy } from '../lazy.ts'
import type { PreparedPolicy } from '../policy/prepare.ts'
import { createView, type RequestView } from '../policy/request-view.ts'
import { isOnTrial } from '../policy/trial.ts'
import { isImageScope, isValidatingKind, type PolicyScope } from '../policy/types.ts'
import { listSealedAdded, listUnsealedAdded } from '../seal/added-digests.ts'
import { emptySeal, type IncomingSeal, openIncomingSeal } from '../seal/incoming.ts'
import { type Applied, applyPolicies, type CachedRun } from './apply-policies.ts'
import type { Validated } from './both-spellings.ts'
import {
  loadEndingExceptions,
  mayWarnOfEnding,
  mayWarnOfTime,
  readsTime,
} from './ending-warnings.ts'
import { type Evaluation, evaluateWithEvidence } from './evaluate-with-evidence.ts'
import { isPass } from './excuses.ts'
import { blameStaleSelector } from './failures/out-of-step.ts'
import type { Finding } from './finding.ts'
import { CallCache } from './host-calls/call-cache.ts'
import type { EngineRun, InstanceState } from './instance.ts'
import {
  canBeSealed,
  canCarrySeal,
  checkOutcomesAnnotation,
  failUnevaluated,
} from './on-missing.ts'
import { type Selection, selectImagePolicies } from './policies-to-evaluate.ts'
import { isLeftOut, listReported } from './reported.ts'
import { readResolvedTags } from './resolved-tags.ts'
import type { Engine, EngineDecision } from './types.ts'
import { needsNoSeal } from './unsealed-workloads.ts'
import { toDecision, unvalidated } from './verdict.ts'

const loadCustomWorkloads = lazy(() => import('./custom-workloads.ts'))
const loadValidating = lazy(() => import('./validating.ts'))
const loadKeptTags = lazy(() => import('./kept-tags.ts'))
const loadFailures = lazy(() => import('./failures/conclude.ts'))
const loadBothSpellings = lazy(() => import('./both-spellings.ts'))
const loadNoReplicas = lazy(() => import('./messages/no-replicas.ts'))
const loadSigned = lazy(() => import('./signed-images.ts'))
const loadTime = lazy(() => import('./time/workloads.ts'))
const loadMissedMutate = lazy(() => import('./failures/missed-mutate.ts'))

/**
 * The validate phase: evaluates the policies on the final object, with facts from the seal and live
 * for the rest, and decides. It never throws for anything a request can cause; any error denies.
 */
export function createValidate(instance: InstanceState): Engine['validate'] {
  const hasCustom = instance.options.policies.some(({ autogen }) => autogen === 'extract')
  return async (request, call) => {
    try {
      const selected = !call.forCommand && mayWarnOfEnding(request, instance) ? [] : undefined
      const ofTime = !call.forCommand && mayWarnOfTime(request) ? [] : undefined
      const resolver = instance.createResolver(call, request)
      const run = { call, instance, resolver, selected, timeWarnings: ofTime }
      const seal = await openIncomingSeal(request, call, instance.options)
      run.resolver.noteResolvedTags(() => readResolvedTags(request, seal, run))
      // A command that has pinned the request itself says so in the request.
      const addedDigests = request.addedDigests ?? listSealedAdded(request, seal)
      const view = createView({ ...request, addedDigests })
      const custom = hasCustom
        ? await (await loadCustomWorkloads()).evaluateCustomWorkload(view, run, evaluateTemplatePod)
        : []
      const { findings, use, warnings, refusal } = await validateSpellings(view, seal, run)
      const all = [...findings, ...custom].map((each) => blameStaleSelector(each, view, call))
      const decision: EngineDecision = refusal
        ? denied(refusal)
        : toDecision(all, run.resolver, use, call)
      if (warnings?.length) decision.warnings = [...decision.warnings, ...warnings]
      if (ofTime && decision.allowed) decision.warnings = [...decision.warnings, ...ofTime]
      if (selected && decision.allowed)
        return (await loadEndingExceptions()).withEndingWarnings(decision, selected, request, run)
      if (decision.status?.code !== 403 || !call.followsMutate) return decision
      const { blameMissedMutate } = await loadMissedMutate()
      return await blameMissedMutate(decision, { view, seal, findings: refusal ? [] : all }, run)
    } catch (thrown) {
      return unvalidated(toAdmissionError(thrown, 'validating'))
    }
  }
}

/**
 * Evaluates the request with the names that its sender wrote. A pinned template, and an object with
 * digests that mutate could not seal, is evaluated with the pinned names too.
 */
async function validateSpellings(
  view: RequestView,
  seal: IncomingSeal,
  run: EngineRun,
): Promise<Validated> {
  const { request } = view
  const unsealed = run.call.forCommand ? [] : listUnsealedAdded(request, seal)
  const isPinnedTemplate = request.addedDigests?.length && getPodTemplate(request)
  if (unsealed.length === 0 && !isPinnedTemplate) return validate(view, seal, run)
  const { validateBoth } = await loadBothSpellings()
  return validateBoth(view, unsealed, run, (spelled, own) => validate(spelled, seal, own))
}

/** Chooses the flow. A stale webhook may be the only one that sends the request, so it gets the policies of every kind. */
async function validate(view: RequestView, seal: IncomingSeal, run: EngineRun): Promise<Validated> {
  const { scope, stale } = run.call
  if (stale === undefined && isImageScope(scope)) return validateImages(view, seal, run)
  if (stale === undefined) {
    const { evaluateValidatingPolicies } = await loadValidating()
    return { findings: await evaluateValidatingPolicies(view, run), use: { status: 'unused' } }
  }
  const under = (scope: PolicyScope): EngineRun => ({ ...run, call: { ...run.call, scope } })
  const others = !run.instance.options.policies.some(({ kind }) => isValidatingKind(kind))
    ? []
    : await (await loadValidating()).evaluateValidatingPolicies(view, under('vpol'))
  const images = await validateImages(view, seal, under('ivpol'))
  return { ...images, findings: [...images.findings, ...others] }
}

async function validateImages(
  view: RequestView,
  incoming: IncomingSeal,
  run: EngineRun,
): Promise<Validated> {
  const matched = await matchPolicies(view, run)
  const refusal = matched.needsSeal && checkOutcomesAnnotation(view.request, matched.sealed)
  if (refusal) return { findings: [], use: incoming.use, refusal }
  const seal = useSeal(incoming, matched, view, run)
  const findings = await evaluateMatched(matched, view, seal, run)
  const { skipped, isNew } = matched
  const mayWarn = isNew && skipped.length > 0 && !isControllerOwned(view.request)
  const warnings = mayWarn ? (await loadNoReplicas()).warnOfSkipped(skipped, view) : []
  return { findings, use: seal.use, warnings }
}

/** Evaluates the Pod of a custom workload's template. Mutate leaves such workloads alone, so there is no seal. */
async function evaluateTemplatePod(pod: RequestView, run: EngineRun): Promise<readonly Finding[]> {
  if (!isImageScope(run.call.scope))
    return (await loadValidating()).evaluateValidatingPolicies(pod, run)
  const matched = { ...(await matchPolicies(pod, run)), needsSeal: false }
  return evaluateMatched(matched, pod, emptySeal({ status: 'unused' }), run)
}

async function evaluateMatched(
  matched: Matched,
  view: RequestView,
  seal: IncomingSeal,
  run: EngineRun,
): Promise<readonly Finding[]> {
  // A trial seals no result for the other policies, which get the tag as it is written.
  const listPinning = () => matched.policies.filter(({ policy }) => !isOnTrial(policy))
  const callCache = new CallCache(seal.facts, {
    isSealed: (image) => matched.needsSeal && canBeSealed(image, view, listPinning()),
  })
  const cached = { callCache, ...run }
  let evaluation = await evaluatePolicies(matched, view, seal, cached)
  if (run.call.forCommand?.listsSigned)
    evaluation = (await loadSigned()).withSigned(evaluation, cached)
  run.selected?.push({
    policies: [...matched.concerned, ...matched.skipped],
    view,
    pinned: evaluation.view,
  })
  if (run.timeWarnings && evaluation.findings.some(readsTime))
    run.timeWarnings.push(...(await (await loadTime()).warnOfWorkload(evaluation, view, cached)))
  const findings = evaluation.findings.every(isPass)
    ? evaluation.findings
    : await (await loadFailures()).concludeFailures(evaluation, { ...matched, view, seal }, cached)
  // The pass of a policy whose image an update removes ends that policy's finding in a report.
  return listReported(findings, evaluation.view, run.call, view.update?.unchanged)
}

interface Matched extends Applied, Selection {
  /** Only the seal may vouch for its images (`onMissing: deny`). */
  needsSeal: boolean
  /** The policies that the seal has to list then. */
  sealed: readonly PreparedPolicy[]
}

async function matchPolicies(view: RequestView, run: EngineRun): Promise<Matched> {
  const selection = await selectImagePolicies(view, run)
  const applied = await applyPolicies(selection.concerned, view, run)
  const { onMissing } = run.instance.options.outcomes
  const needsSeal = onMissing === 'deny' && selection.isNew && canCarrySeal(view.request)
  const sealed = applied.policies.filter(
    (each) => each.standsFor === undefined && !isLeftOut(each, view),
  )
  return { needsSeal, sealed, ...selection, ...applied }
}

function useSeal(
  seal: IncomingSeal,
  { policies }: Matched,
  view: RequestView,
  run: EngineRun,
): IncomingSeal {
  const { request } = view
  // A block that matches no image still needs the digests of exempt tags.
  const isIdle = (each: PreparedPolicy) =>
    isLeftOut(each, view) && !(each.policy.isBlock && seal.opened)
  if (policies.every(isIdle)) return emptySeal({ status: 'unused' })
  run.resolver.noteSeal(seal.opened)
  // The metrics and alarms about seals are for requests that should have had one.
  const isLacking = seal.use.status === 'absent' || seal.use.status === 'refused'
  return isLacking && needsNoSeal(request, run) ? emptySeal({ status: 'unused' }) : seal
}

function evaluatePolicies(
  { policies, exemptions, findings, skipped, keepsTags, needsSeal, sealed }: Matched,
  sent: RequestView,
  seal: IncomingSeal,
  run: CachedRun,
): Promise<Evaluation> {
  const missing = needsSeal ? failUnevaluated(sealed, seal.facts) : []
  const covered = policies.filter((policy) => !missing.some(({ prepared }) => prepared === policy))
  const applied = { policies: covered, exemptions, findings: [...findings, ...missing] }
  const evaluate = async (some: Applied, on: CachedRun) =>
    (await loadKeptTags()).evaluateAsPinned(some, sent, on, seal)
  return evaluateWithEvidence(applied, sent, run, keepsTags ? { skipped, evaluate } : { skipped })
}
