import { findAllChains } from '../../cel/chains.ts'
import { CelError } from '../../cel/values.ts'
import { CEL_POLICY_COST } from '../../limits/cel.ts'
import type { PlannedExpression } from '../types.ts'

/**
 * True if a match condition has the same value for every CREATE request. The unknown inputs are
 * passed as errors: CEL drops an error only where it cannot affect the result, so getting a value
 * proves that they do not matter.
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
