import type { CompiledPolicy } from '../../../policy/types.ts'
import { remember } from '../../../remember.ts'
import { type Difference, describeMatchedRequests, findDifferences } from './find.ts'
import { applyEdit, orderEdits, rewriteEqualities } from './rewrite.ts'

/** Lists what depends on the version of Kubernetes in one match condition of a policy. */
export const findConditionDifferences = remember(
  (form: CompiledPolicy, index: number): readonly Difference[] => {
    const condition = form.matchConditions[index]
    return condition ? findDifferences(condition.expression.ast, describeMatchedRequests(form)) : []
  },
  ({ matchConditions, matchConstraints }, index) => [
    matchConditions[index]?.expression,
    JSON.stringify(matchConstraints.resourceRules),
  ],
)

/** The text of a match condition for the API server. Undefined if the policy has no such condition. */
export function formatCondition(form: CompiledPolicy, index: number): string | undefined {
  const source = form.matchConditions[index]?.expression.source
  if (source === undefined) return undefined
  const edits = rewriteEqualities(source, findConditionDifferences(form, index))
  return orderEdits(edits).reduce(applyEdit, source)
}
