import { isControllerOwned } from '../../../admission/owner.ts'
import { applyPolicies } from '../../../engine/apply-policies.ts'
import type { Finding } from '../../../engine/evaluation.ts'
import { markPreexisting } from '../../../engine/existing/preexisting.ts'
import { withLookups } from '../../../engine/host-calls/lookups.ts'
import { policiesToJudge } from '../../../engine/policies-to-judge.ts'
import { forEvidenceOnly, lacksEvidence, requireEvidence } from '../../../engine/required.ts'
import { matchConditions } from '../../../policy/evaluate.ts'
import { matchesImage } from '../../../policy/images.ts'
import type { PreparedPolicy } from '../../../policy/prepare.ts'
import { matchesNamespace } from '../../../policy/selector.ts'
import { type CompiledPolicy, isImagePolicy } from '../../../policy/types.ts'
import { bringsImages } from '../../../policy/update/new-images.ts'
import { describeUnmetCondition } from '../report.ts'
import {
  type Examination,
  evaluateChecks,
  findUnknownDigests,
  type MatchedPolicy,
  runAllChecks,
  toChecks,
  toUnknownChecks,
} from './checks.ts'
import type { PolicyCheck, PolicyOutcome } from './types.ts'
import { describeMissingNamespace, type UnknownReason, type Watched } from './unknown.ts'

const REQUIRED = 'validationConfigurations.required'

/** A policy after the one evaluation that a cluster gives it. */
interface Evaluated extends MatchedPolicy {
  result: Watched<Finding>
}

/** The evidence that each policy might have verified with more input. */
type OpenEvidence = Map<PreparedPolicy, readonly UnknownReason[]>

/** The steps of the validate phase, with an outcome for each policy whose constraints match. */
export async function examine(exam: Examination): Promise<Map<CompiledPolicy, PolicyOutcome>> {
  const { view, instance, call } = exam
  const selected = await instance.select(view.request, call)
  const isNew = await bringsImages(selected, view)
  const concerned = await policiesToJudge(selected, view, isNew, exam)
  const why = isControllerOwned(view.request)
    ? 'a controller owns the object'
    : 'the ReplicaSet has no replicas'
  const skipped = isNew
    ? `${why}, so its Pods are checked instead`
    : 'the update adds no image and changes nothing that the policy reads'
  const outcomes = new Map<CompiledPolicy, PolicyOutcome>(
    selected.map(({ policy }) => [policy, { skipped }]),
  )
  const open: OpenEvidence = new Map()
  const all: Evaluated[] = []
  const exempting: PreparedPolicy[] = []
  // Policies that do not apply to this request may still supply evidence that others require.
  for (const prepared of concerned.some(({ policy }) => policy.required) ? selected : concerned) {
    const match = await matchPolicy(prepared, exam)
    if (
      'prepared' in match
        ? match.exemption
        : 'leftOutBy' in match && match.leftOutBy === 'exception'
    )
      exempting.push(prepared)
    if ('prepared' in match) {
      const result = await evaluateChecks(match, exam)
      open.set(prepared, result.unknownReasons)
      if (concerned.includes(prepared)) all.push({ ...match, result })
      continue
    }
    if ('checks' in match) open.set(prepared, match.checks.filter(isUnknown))
    if (concerned.includes(prepared)) outcomes.set(prepared.policy, match)
  }
  const relies = ({ result: { value } }: Evaluated) =>
    value.status === 'pass' && lacksEvidence(value, exam.callCache)
  for (const prepared of all.some(relies) ? exempting.map(forEvidenceOnly) : []) {
    const { unknownReasons } = await evaluateChecks({ prepared, exemption: undefined }, exam)
    open.set(prepared, unknownReasons)
  }
  // This runs before the single checks, which verify images that a cluster would never reach.
  const required = all.map(({ result }) => requiredChecks(result.value, open, exam))
  for (const [index, each] of all.entries()) {
    const checks = await getChecks(each, required[index] ?? [], exam)
    const exempt = checks.length === 0 ? skipExempt(each.result.value) : undefined
    outcomes.set(
      each.prepared.policy,
      exempt ?? { checks: isNew ? checks : await excuse(checks, each, exam) },
    )
  }
  return outcomes
}

/** A policy whose images are all exempt has verified nothing, which is no pass. */
function skipExempt({ images, exempted }: Finding): PolicyOutcome | undefined {
  if (images.length > 0 || !exempted?.size) return undefined
  const names = [...new Set(exempted.values())].join(', ')
  return { skipped: `every image is exempt by PolicyException ${names}`, leftOutBy: 'exception' }
}

function requiredChecks(
  finding: Finding,
  open: OpenEvidence,
  { view, callCache }: Examination,
): PolicyCheck[] {
  if (finding.status !== 'pass') return []
  return finding.images.flatMap((image): PolicyCheck[] => {
    const [found] = requireEvidence([{ ...finding, images: [image] }], view, callCache)
    if (found?.status !== 'fail') return []
    const [unknownReason] = [...open].flatMap(([prepared, unknownReasons]) => {
      const match = matchesImage(prepared, view, image)
      return match.status === 'ok' && match.matched ? unknownReasons : []
    })
    const { message } = unknownReason ?? found
    return [
      { check: REQUIRED, status: unknownReason ? 'unknown' : 'failed', message, images: [image] },
    ]
  })
}

async function getChecks(
  policy: Evaluated,
  required: PolicyCheck[],
  exam: Examination,
): Promise<PolicyCheck[]> {
  const { value: finding } = policy.result
  const whole = toChecks(
    finding.stage === 'auditAnnotations' ? 'auditAnnotations' : 'validations',
    policy.result,
  )
  const single = whole.length === 0 ? [] : await runAllChecks(policy, exam)
  // The cost limit and the audit annotations can fail a policy although no single check does.
  const checks = [
    ...(single.length === 0 && finding.status !== 'pass' ? whole : single),
    ...required,
  ]
  const { mutateDigest, verifyDigest } = policy.prepared.policy
  if (checks.some(isUnknown) || !(mutateDigest || verifyDigest)) return checks
  return [
    ...checks,
    ...toUnknownChecks(
      'validationConfigurations.mutateDigest',
      findUnknownDigests(finding.images, exam),
    ),
  ]
}

/** An update without a new image is not denied for a policy that the stored object fails too. */
async function excuse(
  checks: PolicyCheck[],
  { result }: Evaluated,
  exam: Examination,
): Promise<PolicyCheck[]> {
  if (checks.every(isUnknown)) return checks
  const { view, callCache, resolver, call, instance } = exam
  const options = { callCache, resolver, now: instance.options.now, enabled: call.exceptions }
  const found = requireEvidence([result.value], view, callCache)
  const {
    value: [marked],
    unknownReasons: [unknownReason],
  } = await callCache.watch(() => markPreexisting(found, view, options))
  return checks.map((check) => {
    if (isUnknown(check)) return check
    if (marked?.excuse && (marked.status === 'fail' || !unknownReason))
      return { ...check, status: 'tolerated' }
    if (unknownReason === undefined) return check
    const message = `${check.message}; denied unless the stored object fails too: ${unknownReason.message}`
    return { ...check, status: 'unknown', message }
  })
}

function isUnknown({ status }: PolicyCheck): boolean {
  return status === 'unknown'
}

/**
 * Applies the namespace selector, match conditions and exceptions. Returns an outcome if they
 * decide.
 */
export async function matchPolicy(
  prepared: PreparedPolicy,
  exam: Examination,
): Promise<MatchedPolicy | PolicyOutcome> {
  const { view, callCache } = exam
  const { value: applied, unknownReasons } = await callCache.watch(() =>
    applyPolicies([prepared], view, exam),
  )
  const [unknownReason] = unknownReasons
  if (unknownReason === undefined && applied.policies.length > 0)
    return { prepared, exemption: applied.exemptions.get(prepared) }
  const [found] = applied.findings
  // The exceptions of a ValidatingPolicy come before its conditions, which can also read them.
  const isUpToExceptions =
    prepared.exceptions && !isImagePolicy(prepared.policy) && (unknownReason ?? found)
  const unmet = isUpToExceptions ? undefined : await falseCondition(prepared, exam)
  if (unmet !== undefined)
    return { skipped: describeUnmetCondition(unmet).reason, condition: unmet }
  const { namespaceSelector } = prepared.policy.matchConstraints
  if (
    view.namespace.state.status === 'unknown' &&
    matchesNamespace(namespaceSelector, view.request) === undefined
  ) {
    return findUndecidedSelector(view.request.namespace)
  }
  if (unknownReason !== undefined) return getOutcome('unknown', unknownReason.message)
  if (found === undefined)
    return { skipped: 'its namespaceSelector does not match', leftOutBy: 'namespace' }
  if (found.exempt)
    return found.status === 'pass'
      ? { checks: [] }
      : { skipped: found.message, leftOutBy: 'exception' }
  const { failedOpen, message, fault } = found
  const status = failedOpen ? 'tolerated' : 'failed'
  return { checks: [{ check: 'matchConditions', status, message, fault, images: [] }] }
}

export function findUndecidedSelector(namespace: string | undefined): PolicyOutcome {
  return getOutcome(
    'unknown',
    describeMissingNamespace(namespace),
    'matchConstraints.namespaceSelector',
  )
}

export function getOutcome(
  status: PolicyCheck['status'],
  message: string,
  check = 'matchConditions',
): PolicyOutcome {
  return { checks: [{ check, status, message, images: [] }] }
}

/** One condition that is certainly false overrides any unknown ones. */
export async function falseCondition(
  prepared: PreparedPolicy,
  exam: Examination,
): Promise<string | undefined> {
  const { view, callCache } = exam
  const matchConstraints = { ...prepared.policy.matchConstraints, namespaceSelector: {} }
  const policy = { ...prepared.policy, matchConstraints }
  for (const condition of prepared.matchConditions) {
    const alone = { ...prepared, policy, matchConditions: [condition] }
    const { value, unknownReasons } = await callCache.watch(() =>
      withLookups(exam, (lookups) => matchConditions(alone, view, lookups(policy))),
    )
    if (value.status === 'unmatched' && !unknownReasons.some(({ isGuess }) => isGuess))
      return condition.name
  }
  return undefined
}
