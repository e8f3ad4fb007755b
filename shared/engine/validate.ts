import { isControllerOwned } from '../admission/owner.ts'
import { toAdmissionError } from '../errors.ts'
import { lazy } from '../lazy.ts'
import { getImages } from '../policy/images.ts'
import type { PreparedPolicy } from '../policy/prepare.ts'
import { createView, type RequestView } from '../policy/request-view.ts'
import { isImageScope, isValidatingKind, type PolicyScope } from '../policy/types.ts'
import { emptySeal, type IncomingSeal, openIncomingSeal } from '../seal/incoming.ts'
import { type Applied, applyPolicies, type CachedRun } from './apply-policies.ts'
import { mayWarnOfEnding, withEndingWarnings } from './ending-warnings.ts'
import { type Evaluation, evaluateWithEvidence } from './evaluate-with-evidence.ts'
import { isPass } from './excuses.ts'
import { blameStaleSelector, denyUnsealed } from './failures/out-of-step.ts'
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
import { isSignedFor } from './required.ts'
import { keepsTagsOnTrial } from './trial-tags.ts'
import type { Engine, EngineDecision } from './types.ts'
import { needsNoSeal } from './unsealed-workloads.ts'
import { toDecision, unvalidated } from './verdict.ts'

const loadCustomWorkloads = lazy(() => import('./custom-workloads.ts'))
const loadValidating = lazy(() => import('./validating.ts'))
const loadKeptTags = lazy(() => import('./kept-tags.ts'))
const loadFailures = lazy(() => import('./failures/conclude.ts'))
const loadMissedMutate = lazy(() => import('./failures/missed-mutate.ts'))

/**
 * The validate phase: evaluates the policies on the final object, with facts from the seal and live
 * for the rest, and decides. It never throws for anything a request can cause; any error denies.
 */
export function createValidate(instance: InstanceState): Engine['validate'] {
  const hasCustom = instance.options.policies.some(({ autogen }) => autogen === 'extract')
  return async (request, call) => {
    try {
      const view = createView(request)
      const selected = !call.forCommand && mayWarnOfEnding(request, instance) ? [] : undefined
      const run = { call, instance, resolver: instance.createResolver(call, request), selected }
      const custom = hasCustom
        ? await (await loadCustomWorkloads()).evaluateCustomWorkload(view, run, evaluateTemplatePod)
        : []
      const decision = await validate(view, run, custom)
      if (selected && decision.allowed)
        return await withEndingWarnings(decision, selected, request, run)
      if (decision.status?.code !== 403 || !call.followsMutate) return decision
      const { redoMissedMutate } = await loadMissedMutate()
      return await redoMissedMutate(decision, view, run, (copy) => validate(copy, run, custom))
    } catch (thrown) {
      return unvalidated(toAdmissionError(thrown, 'validating'))
    }
  }
}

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

/** Decides for image policies. `others` are findings of other kinds of policy, which count too. */
async function validateImages(
  view: RequestView,
  run: EngineRun,
  others: readonly Finding[],
): Promise<EngineDecision> {
  const matched = await matchPolicies(view, run)
  const refusal = matched.needsSeal && checkOutcomesAnnotation(view.request, matched.sealed)
  if (refusal) return denyUnsealed(refusal, matched.sealed, run.call)
  const seal = await openSeal(matched, view, run)
  const findings = await evaluateMatched(matched, view, seal, run)
  const all = [...findings, ...others].map((each) => blameStaleSelector(each, view, run.call))
  const decision = toDecision(all, run.resolver, seal.use, run.call)
  const warnings = warnOfSkipped(matched, view)
  return warnings.length === 0
    ? decision
    : { ...decision, warnings: [...decision.warnings, ...warnings] }
}

async function validateOthers(
  view: RequestView,
  run: EngineRun,
  custom: readonly Finding[],
): Promise<EngineDecision> {
  const { evaluateValidatingPolicies } = await loadValidating()
  const findings = [...(await evaluateValidatingPolicies(view, run)), ...custom]
  return toDecision(findings, run.resolver, { status: 'unused' }, run.call)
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
    : await (await loadValidating()).evaluateValidatingPolicies(view, under('vpol'))
  return validateImages(view, under('ivpol'), [...others, ...custom])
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
  const listPinning = () =>
    matched.policies.filter(({ policy }) => !keepsTagsOnTrial(policy, view, run.call))
  const callCache = new CallCache(seal.facts, {
    isSealed: (image) => matched.needsSeal && canBeSealed(image, view, listPinning()),
  })
  const cached = { callCache, ...run }
  const evaluation = withSigned(await evaluatePolicies(matched, view, seal, cached), cached)
  run.selected?.push({
    policies: [...matched.concerned, ...matched.skipped],
    view,
    pinned: evaluation.view,
  })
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

async function openSeal(
  { policies }: Matched,
  view: RequestView,
  run: EngineRun,
): Promise<IncomingSeal> {
  const { request } = view
  if (policies.every((each) => isLeftOut(each, view))) return emptySeal({ status: 'unused' })
  const seal = await openIncomingSeal(request, run.call, run.instance.options)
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

/** Adds to each finding the images whose signer its policy has verified, if a command asks for that. */
function withSigned(evaluation: Evaluation, { callCache, call }: CachedRun): Evaluation {
  if (!call.forCommand?.listsSigned) return evaluation
  const scope = { view: evaluation.view, callCache }
  const findings = evaluation.findings.map((finding) => {
    const { prepared, images, learned = [] } = finding
    // A finding that is an error lists no images, so they are taken from its verifications too.
    const asked = new Set([...images, ...learned.map(({ query }) => query.image)])
    return {
      ...finding,
      signed: [...asked].filter((each) => isSignedFor(prepared, each, scope)),
    }
  })
  return { ...evaluation, findings }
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
