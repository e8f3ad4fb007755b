import { type Applied, type CachedRun, mergeApplied } from '../../../engine/apply-policies.ts'
import {
  type EvaluationSteps,
  evaluateWithEvidence,
} from '../../../engine/evaluate-with-evidence.ts'
import { excuseFailures } from '../../../engine/excuses.ts'
import { classifyMissingSigner } from '../../../engine/failures/classify.ts'
import type { Finding } from '../../../engine/finding.ts'
import type { DenialContext } from '../../../engine/messages/default-deny.ts'
import { withEndedExceptions } from '../../../engine/messages/ended-exceptions.ts'
import type { Selection } from '../../../engine/policies-to-evaluate.ts'
import { type EvidenceScope, requireEvidence } from '../../../engine/required.ts'
import { namesSigner } from '../../../policy/analysis/signers.ts'
import { countsFor } from '../../../policy/default-deny.ts'
import { listRemarks, withRemarks } from '../../../policy/denial-message.ts'
import { matchesImage } from '../../../policy/images.ts'
import { hasDigestExceptions } from '../../../policy/may-pin.ts'
import type { PreparedPolicy } from '../../../policy/prepare.ts'
import { type Evaluated, type Examination, evaluateChecks, isUnknown } from './checks.ts'
import { matchPolicy } from './match.ts'
import { noteEndingExceptions, noteRunningOut } from './notes.ts'
import { pinKeptTags } from './pinning.ts'
import type { Outcomes, PolicyCheck, PolicyOutcome } from './types.ts'
import type { UnknownReason } from './unknown.ts'

const REQUIRED = 'validationConfigurations.required'

/** What differs between image policies and ValidatingPolicies. */
interface Steps extends Selection {
  whySkipped: string
  /** Finds the checks that a policy does not pass. */
  check(policy: Evaluated, required: readonly PolicyCheck[]): Promise<PolicyCheck[]>
}

/** The evidence that each policy might have verified with more input. */
type OpenEvidence = Map<PreparedPolicy, readonly UnknownReason[]>

/**
 * Runs the engine's validate steps one policy at a time, so that a value which the scan has to
 * guess affects only the policy that reads it.
 */
export async function examine(
  sent: Examination,
  { concerned, skipped, isNew, keepsTags, whySkipped, check }: Steps,
): Promise<Outcomes> {
  const { callCache, call } = sent
  const { steps, matches, evaluated, open } = createSteps(sent, keepsTags)
  const applied = await steps.apply(concerned, sent)
  const evaluation = await evaluateWithEvidence(applied, sent.view, sent, { ...steps, skipped })
  const { findings: found, view, ofSigners, failing } = evaluation
  const exam = { ...sent, view }
  const outcomes: Outcomes = new Map()
  for (const prepared of concerned) {
    const outcome = matches.get(prepared)
    if (outcome) outcomes.set(prepared.policy, outcome)
  }
  const own = applied.policies.flatMap((each) => evaluated.get(each) ?? [])
  const scope = { view, sent: sent.view, failing, callCache, call }
  const context = {
    ...exam,
    findings: [...applied.findings, ...own.map(({ result }) => result.value)],
    ofSigners,
  }
  // This runs before the single checks, which verify images that a cluster would never reach.
  const required = await Promise.all(
    own.map(({ result }) => requiredChecks(result.value, open, scope, context)),
  )
  for (const [index, each] of own.entries()) {
    const checks = await check(each, required[index] ?? [])
    const exempt = checks.length === 0 ? skipExempt(each.result.value) : undefined
    outcomes.set(each.prepared.policy, exempt ?? { checks })
  }
  for (const finding of withEndedExceptions(found, exam.view, exam)) {
    const { policy } = finding.prepared
    const outcome = outcomes.get(policy)
    if (outcome && 'checks' in outcome && !outcome.checks.every(isUnknown))
      outcomes.set(policy, { checks: await excuse(outcome.checks, finding, isNew, exam) })
  }
  for (const { policy } of skipped) outcomes.set(policy, { skipped: whySkipped })
  const selected = { policies: [...concerned, ...skipped], view: sent.view, pinned: view }
  await noteEndingExceptions(outcomes, selected, exam)
  await noteRunningOut(outcomes, own)
  return outcomes
}

/** The engine's steps for one policy at a time, and what they find out beside the findings. */
function createSteps(sent: Examination, keepsTags: boolean) {
  /** The outcomes of the policies that need no evaluation. */
  const matches = new Map<PreparedPolicy, PolicyOutcome>()
  const evaluated = new Map<PreparedPolicy, Evaluated>()
  const open: OpenEvidence = new Map()

  async function applyOne(prepared: PreparedPolicy, { call }: CachedRun): Promise<Applied> {
    const match = await matchPolicy(prepared, { ...sent, call })
    if ('prepared' in match) {
      const exemptions = new Map(match.exemption && [[prepared, match.exemption]])
      return { policies: [prepared], exemptions, findings: [] }
    }
    matches.set(prepared, match)
    if ('checks' in match) open.set(prepared, match.checks.filter(isUnknown))
    return { policies: [], exemptions: new Map(), findings: match.finding ? [match.finding] : [] }
  }

  const steps: Omit<EvaluationSteps, 'skipped'> = {
    async apply(policies, run) {
      const all: Applied[] = []
      for (const prepared of policies) all.push(await applyOne(prepared, run))
      return mergeApplied(all)
    },
    async evaluate(applied, { call }) {
      const kept = keepsTags ? await pinKeptTags(applied, { ...sent, call }) : undefined
      const pinned = kept ? { ...sent, view: kept.view } : sent
      const findings: Finding[] = []
      for (const prepared of applied.policies) {
        const exam = kept?.demanding.includes(prepared) ? sent : pinned
        const match =
          exam !== sent && hasDigestExceptions(prepared.policy)
            ? await matchPolicy(prepared, { ...exam, call })
            : { prepared, exemption: applied.exemptions.get(prepared) }
        if (!('prepared' in match)) {
          matches.set(prepared, match)
          if (match.finding) findings.push(match.finding)
          continue
        }
        const result = await evaluateChecks(match, exam)
        open.set(prepared, result.unknownReasons)
        findings.push(result.value)
        evaluated.set(prepared, { ...match, result, exam })
      }
      return { findings, view: pinned.view }
    },
    async evaluateWithoutExceptions(policies, view) {
      const findings: Finding[] = []
      for (const prepared of policies) {
        const result = await evaluateChecks({ prepared, exemption: undefined }, { ...sent, view })
        open.set(prepared, result.unknownReasons)
        findings.push(result.value)
      }
      return findings
    },
  }
  return { steps, matches, evaluated, open }
}

/** A policy whose images are all exempt has verified nothing, which is no pass. */
function skipExempt({ images, exempted }: Finding): PolicyOutcome | undefined {
  if (images.length > 0 || !exempted?.size) return undefined
  const names = [...new Set(exempted.values())].join(', ')
  return { skipped: `every image is exempt by PolicyException ${names}`, leftOutBy: 'exception' }
}

async function requiredChecks(
  finding: Finding,
  open: OpenEvidence,
  scope: EvidenceScope,
  context: DenialContext,
): Promise<PolicyCheck[]> {
  if (finding.status !== 'pass' || !finding.prepared.policy.required) return []
  const { view } = context
  const checks: PolicyCheck[] = []
  for (const image of requireEvidence(finding, scope).images) {
    const found = requireEvidence({ ...finding, images: [image] }, scope)
    if (found.status !== 'fail') continue
    const mayCount = ({ policy }: PreparedPolicy) =>
      !found.lacksSigner || (namesSigner(policy) && countsFor(found.prepared.policy, policy))
    const [unknownReason] = [...open].flatMap(([prepared, unknownReasons]) => {
      const match = matchesImage(prepared, view, image)
      return match.status === 'ok' && match.matched && mayCount(prepared) ? unknownReasons : []
    })
    const { message, sameCauseAs }: Pick<Finding, 'message' | 'sameCauseAs'> =
      unknownReason ?? (found.lacksSigner ? await classifyMissingSigner(found, context) : found)
    const status = unknownReason ? 'unknown' : 'failed'
    checks.push({ check: REQUIRED, status, message, images: [image], sameCauseAs })
  }
  return checks
}

/**
 * Updates the checks with the engine's remarks on their finding, and with its reason to tolerate
 * the failure, such as that the stored object fails too.
 */
async function excuse(
  checks: readonly PolicyCheck[],
  finding: Finding,
  isNew: boolean,
  exam: Examination,
): Promise<PolicyCheck[]> {
  const {
    value: [marked = finding],
    unknownReasons: [unknownReason],
  } = await exam.callCache.watch(() => excuseFailures([finding], { ...exam, isNew }, exam))
  return checks.map((check) => {
    if (isUnknown(check)) return check
    const isExcused = marked.excuse && (marked.status === 'fail' || !unknownReason)
    if (unknownReason && !isExcused) {
      const message = `${check.message}; the update is denied unless the stored object fails too: ${unknownReason.message}`
      return { ...check, status: 'unknown', message }
    }
    const message = withRemarks(check.message, listRemarks(marked))
    const sameCauseAs = marked.ended ? undefined : check.sameCauseAs
    return { ...check, status: isExcused ? 'tolerated' : check.status, message, sameCauseAs }
  })
}
