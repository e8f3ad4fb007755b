import type { Node } from '../../../cel/ast.ts'
import type { CompiledPolicy } from '../../../policy/types.ts'
import { getPath } from '../../webhook/never-fails.ts'

type Variable = CompiledPolicy['variables'][number]

/**
 * The variables that act as match conditions, because every validation is `!variables.NAME || …`.
 * A policy that is written so needs no webhook of its own.
 */
export function listGuards({ variables, validations }: CompiledPolicy): Variable[] {
  return variables.filter(({ name }) =>
    validations.every(({ expression }) => passesUnless(`variables.${name}`, expression.ast)),
  )
}

function passesUnless(path: string, node: Node): boolean {
  if (node.k !== 'call') return false
  if (node.fn === '_||_') return node.args.some((each) => passesUnless(path, each))
  return node.fn === '!_' && node.args.some((each) => getPath(each) === path)
}

/** The variable as it is for a request to which the policy applies. */
export function toTrue(variable: Variable): Variable {
  const ast: Node = { k: 'const', id: 1, pos: [0, 4], value: { bool: true } }
  return { ...variable, expression: { ...variable.expression, source: 'true', ast, needs: [] } }
}
