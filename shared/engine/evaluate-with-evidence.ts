import { isPinned } from '../image/pin.ts'
import { lazy } from '../lazy.ts'
import { isDefaultDeny } from '../policy/default-deny.ts'
import type { PreparedPolicy } from '../policy/prepare.ts'
import type { RequestView } from '../policy/request-view.ts'
import { type Applied, applyPolicies, type CachedRun } from './apply-policies.ts'
import { evaluateAll } from './evaluation.ts'
import type { Exemptions } from './exemptions.ts'
import { acceptTags, type Finding } from './finding.ts'
import { withLookups } from './host-calls/lookups.ts'
import {
  type Evaluated,
  type EvidenceScope,
  listFailing,
  listUnverified,
  requireEvidence,
} from './required.ts'

const loadSigners = lazy(() => import('./signers.ts'))
const loadRecheck = lazy(() => import('./recheck.ts'))

/** The findings of a call's policies, with `required` enforced. */
export interface Evaluation {
  findings: readonly Finding[]
  /** The evaluated request, with the digests of tags that stay as written. */
  view: RequestView
  /** The findings of the signers' policies that were evaluated only for default deny. They are not reported. */
  ofSigners: readonly Finding[]
  /** The findings of policies without their exceptions. They are not reported either. */
  ofExempt: readonly Finding[]
  exemptions: Exemptions
  failing: EvidenceScope['failing']
}

/** How policies are run. A caller replaces the steps in which it differs from a plain admission. */
export interface EvaluationSteps {
  /** Applies match conditions and exceptions. */
  apply(policies: readonly PreparedPolicy[], run: CachedRun): Promise<Applied>
  /** Evaluates `applied.policies`, if need be with the digests of their tags. */
  evaluate(applied: Applied, run: CachedRun): Promise<Pick<Evaluation, 'findings' | 'view'>>
  evaluateWithoutExceptions(
    policies: readonly PreparedPolicy[],
    view: RequestView,
  ): Promise<Finding[]>
  /** The policies of the call that match, and are evaluated only if another needs their evidence. */
  skipped: readonly PreparedPolicy[]
}

/**
 * Evaluates image policies, gathers the evidence that their `required` still lacks, and requires
 * it. Everything that decides about images or foretells a decision calls this function.
 */
export async function evaluateWithEvidence(
  applied: Applied,
  sent: RequestView,
  run: CachedRun,
  own: Partial<EvaluationSteps> = {},
): Promise<Evaluation> {
  const steps = Object.assign(createSteps(sent, run), own)
  const first = await evaluateNewest(applied, sent, run, steps)
  const ofWebhook = await gatherFromWebhook(first, run, steps)
  const { findings, scope, ofSigners, ofExempt, exemptions } = await gatherFromSigners(
    first,
    run,
    steps,
  )
  return {
    findings: findings.map((each) => requireEvidence(each, scope)),
    view: scope.view,
    ofSigners,
    ofExempt: [...ofWebhook, ...ofExempt],
    exemptions,
    failing: scope.failing,
  }
}

/** Evaluates the policies, and once more if a denial rests on an attestation that has a newer one. */
async function evaluateNewest(
  applied: Applied,
  sent: RequestView,
  run: CachedRun,
  steps: EvaluationSteps,
): Promise<Evaluated> {
  const first = await steps.evaluate(applied, run)
  const hasNewer =
    first.findings.some(failsWithAttestation) &&
    (await (await loadRecheck()).recheckAttestations(first.findings, run))
  const { findings: evaluated, view } = hasNewer ? await steps.evaluate(applied, run) : first
  const findings = [...applied.findings, ...evaluated]
  const failing = await listFailing(findings, [sent, view])
  return {
    applied,
    findings,
    scope: { view, sent, failing, callCache: run.callCache, call: run.call },
  }
}

function failsWithAttestation({ status, learned = [] }: Finding): boolean {
  return status !== 'pass' && learned.some(({ query }) => query.attestation)
}

function createSteps(view: RequestView, { callCache, resolver }: CachedRun): EvaluationSteps {
  return {
    apply: (policies, run) => applyPolicies(policies, view, run),
    evaluate: async ({ policies, exemptions }) => ({
      findings: await evaluateAll(policies, view, { callCache, resolver, exemptions }),
      view,
    }),
    evaluateWithoutExceptions: (policies, pinned) =>
      evaluateAll(policies, pinned, { callCache, resolver, exemptions: new Map() }),
    skipped: [],
  }
}

/**
 * Gathers the evidence for policies other than default deny, which take it from their own webhook.
 * Its skipped policies are run, and then those that an exception has kept from verifying an image,
 * since a signed image would otherwise be denied. Returns the findings of the latter.
 */
async function gatherFromWebhook(
  { findings, scope }: Evaluated,
  run: CachedRun,
  { skipped, apply, evaluate, evaluateWithoutExceptions }: EvaluationSteps,
): Promise<Finding[]> {
  if (!lacksEvidence(findings, scope, false)) return []
  if (skipped.length > 0) await evaluate(await apply(skipped, run), run)
  const exempting = findings.filter(({ exempt, exempted }) => exempt || exempted?.size)
  if (exempting.length === 0 || !lacksEvidence(findings, scope, false)) return []
  return evaluateWithoutExceptions(exempting.map(acceptTags), scope.view)
}

type Gathered = Omit<Evaluation, 'view' | 'failing'> & Pick<Evaluated, 'scope'>

/**
 * Gathers the evidence for default deny. The signers' policies of other webhooks are run, and then
 * those that an exception has kept from verifying an image.
 */
async function gatherFromSigners(
  first: Evaluated,
  run: CachedRun,
  steps: EvaluationSteps,
): Promise<Gathered> {
  if (!lacksEvidence(first.findings, first.scope, true))
    return { ...first, ofSigners: [], ofExempt: [], exemptions: first.applied.exemptions }
  const { findSigners, selectExceptedSigners } = await loadSigners()
  const signers = await findSigners(first, run, steps.apply)
  // A tag is evaluated with the digest that its signer's policy would pin, so all run together.
  const all = signers
    ? await evaluateNewest(signers.applied, first.scope.sent, signers.run, steps)
    : first
  const { scope, applied } = all
  const isAdded = ({ prepared }: Finding) => signers?.added.includes(prepared)
  const findings = all.findings.filter((each) => !isAdded(each))
  const ofSigners = all.findings.filter(isAdded)
  const ofExempt: Finding[] = []
  // Default deny may have got a tag whose digest was resolved only for a trial.
  const hasTag = findings.some(
    ({ prepared, images }) => isDefaultDeny(prepared.policy) && !images.every(isPinned),
  )
  for (const view of new Set(hasTag ? [scope.view, scope.sent] : [scope.view])) {
    const excepted = selectExceptedSigners([...findings, ...ofSigners], findings, scope)
    ofExempt.push(...(await steps.evaluateWithoutExceptions(excepted, view)))
  }
  await lookUpWhatSealsSkipped(findings, scope, run)
  return { findings, scope, ofSigners, ofExempt, exemptions: applied.exemptions }
}

/**
 * A sealed result can end a validation before it has read the time or the cluster, or has asked for
 * a signature. The verdict must be the same as without a seal, so this asks for those.
 */
async function lookUpWhatSealsSkipped(
  findings: readonly Finding[],
  scope: EvidenceScope,
  run: CachedRun,
): Promise<void> {
  const open = findings.map((each) => ({ ...each, images: listUnverified(each, scope) }))
  await withLookups(run, (lookups) =>
    open.map((each) => listUnverified(each, { ...scope, lookups })),
  )
}

function lacksEvidence(findings: readonly Finding[], scope: EvidenceScope, ofDefaultDeny: boolean) {
  return findings.some(
    (each) =>
      isDefaultDeny(each.prepared.policy) === ofDefaultDeny &&
      listUnverified(each, scope).length > 0,
  )
}
