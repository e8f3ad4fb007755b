import { type MutateErrors, readExplanation } from '#cli/common/explanation.ts'
import { type Diagnosis, fail } from '#cli/common/webhooks/diagnosis.ts'
import type { Explanation } from '#functions/middleware/explanation.ts'
import type { Phase } from '#shared/admission/response.ts'
import { counted } from '#shared/numbers.ts'
import { AUDIT_MODE } from '#shared/policy/decide.ts'
import type { AcceptedResponse } from '#shared/tools/apiserver/webhooks/accepted.ts'
import { diagnoseFindings } from './findings.ts'
import { excerpt, failAsTooOld, failForStatus, type Probe, type Reviewed } from './probe.ts'
import { listProblems, type Problem } from './problems.ts'

/** Diagnoses one phase's response. */
export function diagnosePhase(
  phase: Phase,
  reviewed: Reviewed,
  { target, mutateErrors }: Probe,
): Diagnosis {
  if (reviewed.status === 'unusable') {
    const fix = 'the API server treats this as a failed call: check the function log'
    return failForStatus(phase, reviewed.answered.status, reviewed.reason, fix)
  }
  const { allowed, status, warnings, patch, auditAnnotations } = reviewed.response
  const code = Number(status?.code ?? 0)
  const message = excerpt(String(status?.message ?? ''))
  const changes = phase === 'mutate' ? `, ${counted(patch.length, 'change')}` : ''
  const found = allowed ? `allowed${changes}` : `denied (${code}): ${message}`
  const error = auditAnnotations['mutate-error']
  if (error !== undefined || code >= 429) {
    const what = error === undefined ? found : `${found}; did not finish: ${error}`
    return fail(phase, what, 'the function failed: check its log')
  }
  const warned = warnings.length === 0 ? '' : `; warns: ${excerpt(warnings.join('; '))}`
  const explanation = readExplanation(reviewed.answered.text)
  if (explanation === undefined) return failAsTooOld(phase)
  const problems = listExplained(phase, reviewed.response, explanation, mutateErrors)
  return diagnoseFindings(phase, `${found}${warned}`, problems, target)
}

/** Validate reports every failure that mutate finds, so only errors are taken from mutate. */
function listExplained(
  phase: Phase,
  { status, auditAnnotations }: AcceptedResponse,
  { policies, error }: Explanation,
  mutateErrors: MutateErrors,
): Problem[] {
  const all = mutateErrors.follow(phase, policies)
  const own = phase === 'mutate' ? all.filter((each) => each.status === 'error') : all
  return listProblems({ policies: own, error }, status?.message ?? auditAnnotations[AUDIT_MODE])
}
