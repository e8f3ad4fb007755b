import { planWith } from '../../../cel/run/plan/planner.ts'
import { createPass } from '../../../engine/host-calls/call-cache.ts'
import { findDigestUse } from '../../../policy/digest-use.ts'
import { loadRuntime, type PreparedPolicy, planOptions } from '../../../policy/prepare.ts'
import { createView } from '../../../policy/request-view.ts'
import { hideDigests } from '../../../policy/written-names.ts'
import type { ServedKind } from '../../apiserver/catalog.ts'
import {
  type AttributedPolicy,
  attributeFailure,
  createAttributedPolicy,
} from '../attribution/fields.ts'
import type { FailingField } from '../report.ts'
import { type Evaluated, evaluateChecks, getValidationMessage, toChecks } from './checks.ts'
import type { PolicyCheck } from './types.ts'

const attributed = new WeakMap<PreparedPolicy, AttributedPolicy>()

/**
 * The checks of a ValidatingPolicy that do not pass. A cluster stops at the first. The scan goes on,
 * so that one run shows all that has to change, and a suppressed finding hides no other.
 */
export async function checkValidations(
  applied: Evaluated,
  kind: ServedKind,
): Promise<PolicyCheck[]> {
  const { result: whole, exam } = applied
  const { status, validationIndex } = whole.value
  const isCertain = whole.unknownReasons.length === 0
  if (status === 'pass' && !whole.unknownReasons.some(({ isGuess }) => isGuess)) return []
  const { prepared } = applied
  const first = isCertain ? (validationIndex ?? prepared.validations.length) : 0
  const checks: PolicyCheck[] = []
  for (const [index, validation] of prepared.validations.entries()) {
    if (index < first) continue
    const alone = () => ({ ...prepared, validations: [validation], auditAnnotations: [] })
    const result =
      isCertain && index === first
        ? whole
        : await evaluateChecks({ ...applied, prepared: alone() }, exam)
    for (const check of toChecks(`validations[${index}]`, result)) {
      if (check.status !== 'failed') checks.push(check)
      // A validation may rely on the ones before it, and then fails with an error that no cluster gives.
      else if (result.value.status === 'fail' || checks.length === 0) {
        const fields = await findFields(applied, validation, kind)
        checks.push({ ...check, message: getValidationMessage(result.value, index), fields })
      }
    }
  }
  if (checks.length > 0) return checks
  // The cost limit and the audit annotations can fail a policy although no single validation does.
  return toChecks(prepared.auditAnnotations.length > 0 ? 'auditAnnotations' : 'validations', whole)
}

async function findFields(
  { prepared, exemption, exam: { view, callCache } }: Evaluated,
  validation: PreparedPolicy['validations'][number],
  kind: ServedKind,
): Promise<FailingField[]> {
  const { testsAny } = findDigestUse(validation.program.checked, prepared.policy.variables)
  const { request } = hideDigests(view, (!testsAny && view.request.addedDigests) || [])
  const { object } = request
  if (object === null) return []
  const policy = attributed.get(prepared) ?? (await prepareAttribution(prepared))
  return attributeFailure(policy, validation, () => ({
    object,
    kind,
    params: null,
    // Only what the evaluation has already looked up is answered.
    host: (call) => callCache.peek(prepared.policy, call, createPass()),
    createActivation: (each) => ({
      exceptions: exemption?.variable ?? { allowedImages: [], allowedValues: [] },
      ...createView({ ...request, object: each }, view).activation,
    }),
  }))
}

async function prepareAttribution(prepared: PreparedPolicy): Promise<AttributedPolicy> {
  const options = planOptions(await loadRuntime(prepared.policy))
  const variables = new Map(prepared.variables.map((each) => [each.name, each]))
  const policy = createAttributedPolicy(variables, (checked) => planWith(checked, options))
  attributed.set(prepared, policy)
  return policy
}
