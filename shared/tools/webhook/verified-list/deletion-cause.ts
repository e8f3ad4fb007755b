import { autogenForms } from '../condition-forms.ts'
import type { Prepared } from '../entries.ts'
import { checksImages, mutates } from '../sources.ts'
import { matchesWorkload, PODS } from '../workloads.ts'
import { type Cause, describeDeletion } from './obstacles.ts'
import { evaluateForDeletion } from './passing/deletions.ts'

/**
 * Says why a Pod cannot be deleted under this policy while the functions are down.
 *
 * @param uncopied why the API server cannot evaluate the policy by itself, if it is a ValidatingPolicy
 */
export function findDeletionCause(
  policy: Prepared,
  uncopied: Cause | undefined,
): Cause | undefined {
  const { source, failure } = policy
  if (failure !== 'fail' || mutates(source) || !isCalledForDeletion(policy)) return undefined
  return checksImages(source) || uncopied ? describeDeletion(uncopied) : undefined
}

function isCalledForDeletion({ source, conditions }: Prepared): boolean {
  const { matchConstraints, matchConditions } = source.base
  const skipsDeletions = matchConditions.some(({ expression }, index) => {
    const [forPods] = autogenForms(source, index)
    const isInWebhook = conditions.some((each) => each.expression === forPods?.expression)
    return isInWebhook && evaluateForDeletion(expression.ast).value === false
  })
  return !skipsDeletions && matchesWorkload(matchConstraints.resourceRules, PODS, ['DELETE'])
}
