import { findAllChains } from '../../cel/chains.ts'
import { CelError } from '../../cel/values.ts'
import { CEL_POLICY_COST } from '../../limits/cel.ts'
import type { PlannedExpression } from '../types.ts'

/**
 * True for a match condition that has the same value for every creation. CEL drops an error only
 * where it cannot change the result, so the object is passed as one.
 */
export function isDecidedByCreation(program: PlannedExpression): boolean {
  const unknown = () => new CelError('not known')
  const isOperationOnly = findAllChains(program.checked.ast, 'request').every(
    ({ steps }) => steps[0]?.key === 'operation',
  )
  const activation = {
    object: unknown,
    namespaceObject: unknown,
    oldObject: null,
    request: isOperationOnly ? { operation: 'CREATE' } : unknown,
  }
  const budget = { limit: CEL_POLICY_COST, spent: 0 }
  return program.evaluate(activation, { budget }).kind === 'value'
}
