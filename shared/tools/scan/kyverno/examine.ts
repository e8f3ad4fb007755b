import { isReported } from '../../../engine/evidence-only.ts'
import { excuseFailures } from '../../../engine/excuses.ts'
import type { Finding } from '../../../engine/finding.ts'
import { type DenialContext, explainDefaultDeny } from '../../../engine/messages/default-deny.ts'
import { withEndedExceptions } from '../../../engine/messages/ended-exceptions.ts'
import type { Selection } from '../../../engine/policies-to-evaluate.ts'
import {
  countsFor,
  type EvidenceScope,
  gatherEvidence,
  requireEvidence,
} from '../../../engine/required.ts'
import { namesSigner } from '../../../policy/analysis/signers.ts'
import { listRemarks, withRemarks } from '../../../policy/denial-message.ts'
import { matchesImage } from '../../../policy/images.ts'
import type { PreparedPolicy } from '../../../policy/prepare.ts'
import {
  type Evaluated,
  type Examination,
  evaluateChecks,
  isUnknown,
  type MatchedPolicy,
} from './checks.ts'
import { matchPolicy } from './match.ts'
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
  const { callCache } = sent
  const open: OpenEvidence = new Map()
  const judge = (some: readonly PreparedPolicy[]) => judgePolicies(some, keepsTags, open, sent)
  const { outcomes, findings, evaluated, exam } = await judge(concerned)
  const scope = { view: exam.view, sent: sent.view, callCache, signers: exam.call.signers }
  await gatherEvidence(findings, skipped, scope, {
    evaluateIfApplicable: judge,
    async evaluateUnconditionally(policies) {
      for (const prepared of policies) {
        const result = await evaluateChecks({ prepared, exemption: undefined }, exam)
        open.set(prepared, result.unknownReasons)
      }
    },
  })
  // This runs before the single checks, which verify images that a cluster would never reach.
  const required = await Promise.all(
    evaluated.map(({ result }) => requiredChecks(result.value, open, scope, { ...exam, findings })),
  )
  const found = requireEvidence(findings, scope)
  for (const [index, each] of evaluated.entries()) {
    if (!isReported(each.prepared.policy, exam.call)) continue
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
  return outcomes
}

/** Matches and evaluates the policies. Only those that need no evaluation have an outcome yet. */
async function judgePolicies(
  policies: readonly PreparedPolicy[],
  keepsTags: boolean,
  open: OpenEvidence,
  sent: Examination,
) {
  const outcomes: Outcomes = new Map()
  const findings: Finding[] = []
  const matched: MatchedPolicy[] = []
  for (const prepared of policies) {
    const match = await matchPolicy(prepared, sent)
    if ('prepared' in match) {
      matched.push(match)
      continue
    }
    outcomes.set(prepared.policy, match)
    if (match.finding) findings.push(match.finding)
    if ('checks' in match) open.set(prepared, match.checks.filter(isUnknown))
  }
  const kept = keepsTags ? await pinKeptTags(matched, findings, sent) : undefined
  const pinned = kept ? { ...sent, view: kept.view } : sent
  const evaluated: Evaluated[] = []
  for (const match of matched) {
    const exam = kept?.demanding.includes(match.prepared) ? sent : pinned
    const result = await evaluateChecks(match, exam)
    open.set(match.prepared, result.unknownReasons)
    findings.push(result.value)
    evaluated.push({ ...match, result, exam })
  }
  return { outcomes, findings, evaluated, exam: pinned }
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
  const { view, call } = context
  const checks: PolicyCheck[] = []
  for (const image of finding.images) {
    const [found] = requireEvidence([{ ...finding, images: [image] }], scope)
    if (found?.status !== 'fail') continue
    const mayCount = ({ policy }: PreparedPolicy) =>
      !found.lacksSigner || (namesSigner(policy) && countsFor(found.prepared.policy, policy, call))
    const [unknownReason] = [...open].flatMap(([prepared, unknownReasons]) => {
      const match = matchesImage(prepared, view, image)
      return match.status === 'ok' && match.matched && mayCount(prepared) ? unknownReasons : []
    })
    const { message } =
      unknownReason ?? (found.lacksSigner ? await explainDefaultDeny(found, context) : found)
    const status = unknownReason ? 'unknown' : 'failed'
    checks.push({ check: REQUIRED, status, message, images: [image] })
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
    return { ...check, status: isExcused ? 'tolerated' : check.status, message }
  })
}
