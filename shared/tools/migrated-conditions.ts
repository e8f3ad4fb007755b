import type { Node } from '../cel/ast.ts'
import { findAllChains } from '../cel/chains.ts'
import { type CompiledPolicy, isValidatingKind } from '../policy/types.ts'

// `migrate` writes the conditions of a rule as variables, so that policies share a webhook. A scan
// and an audit read them as the match conditions that they stand for.

export const APPLIES = 'applies'
export const APPLIES_TO_USER = 'appliesToUser'

/** The match condition by which a migrated policy skips kubelets, as Kyverno does. */
export const NOT_KUBELET = "!('system:nodes' in request.userInfo.?groups.orValue([]))"

/**
 * Returns the policy as it is for manifests and stored objects. These have no sender, so the filter
 * for kubelets is left out. An object that the rule is not for then counts as not matched.
 */
export function restoreConditions(policy: CompiledPolicy): CompiledPolicy {
  if (!isValidatingKind(policy.kind)) return policy
  const { variables, validations, auditAnnotations, matchConditions } = policy
  const guards = variables.filter(
    ({ name, expression }) =>
      [APPLIES, APPLIES_TO_USER].includes(name) &&
      auditAnnotations.length === 0 &&
      // A match condition cannot read variables.
      findAllChains(expression.ast, 'variables').length === 0 &&
      validations.every((each) => passesUnless(name, each.expression.ast)),
  )
  const kept = matchConditions.filter(({ expression }) => expression.source !== NOT_KUBELET)
  if (guards.length === 0 && kept.length === matchConditions.length) return policy
  return {
    ...policy,
    matchConditions: [...kept, ...guards],
    variables: variables.map((each) => (guards.includes(each) ? toTrue(each) : each)),
  }
}

/** True for `!variables.NAME || …`, in any order. */
function passesUnless(name: string, node: Node): boolean {
  if (node.k !== 'call') return false
  if (node.fn === '_||_') return node.args.some((each) => passesUnless(name, each))
  const [operand] = node.fn === '!_' ? node.args : []
  if (operand?.k === 'ident') return operand.name === `variables.${name}`
  const root = operand?.k === 'select' && operand.field === name ? operand.operand : undefined
  return root?.k === 'ident' && root.name === 'variables'
}

type Variable = CompiledPolicy['variables'][number]

function toTrue(variable: Variable): Variable {
  const ast: Node = { k: 'const', id: 1, pos: [0, 4], value: { bool: true } }
  return { ...variable, expression: { ...variable.expression, source: 'true', ast, needs: [] } }
}
