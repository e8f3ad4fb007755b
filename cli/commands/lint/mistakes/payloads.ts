import type { CallNode, Node } from '#shared/cel/ast.ts'
import { walk } from '#shared/cel/tree.ts'
import { didYouMean } from '#shared/edit-distance.ts'
import { resolveVariable } from '#shared/policy/analysis/lookups.ts'
import { ANY, findFieldReads } from '#shared/policy/field-reads.ts'
import { expressionsIn } from '#shared/policy/outside.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { type Mistake, readSelection, readText } from './mistake.ts'

/** https://github.com/in-toto/attestation/blob/main/spec/v1/statement.md */
const STATEMENT_FIELDS = ['_type', 'subject', 'predicateType', 'predicate']

/** The first step of a path into a statement. */
const STATEMENT = 'extractPayload()'

/** Finds the reads of a field that no in-toto statement has. A referrer's payload may have any. */
export function findPayloadMistakes(policy: CompiledPolicy): Mistake[] {
  if (!policy.attestations.some((each) => 'intoto' in each)) return []
  const nameResult = (call: CallNode) => (returnsStatement(call, policy) ? STATEMENT : undefined)
  return expressionsIn(policy).flatMap(({ expression }) => {
    const paths = findFieldReads(expression.ast, policy.variables, nameResult).flatMap(
      ({ path: [root, ...path] }) => (root === STATEMENT ? [path] : []),
    )
    return paths.flatMap(([field = ANY]) => {
      if (field === ANY || STATEMENT_FIELDS.includes(field)) return []
      // The expression tries both places, as one for both kinds of attestation does.
      if (paths.some(([first, second]) => first === 'predicate' && second === field)) return []
      // Without an offset, the field is read in a variable, which has a finding of its own.
      const offset = findField(expression.ast, field)
      if (offset === undefined) return []
      const advice =
        didYouMean(field, STATEMENT_FIELDS) || `: write .predicate before ${JSON.stringify(field)}`
      const message = `extractPayload returns the whole in-toto statement, which has no field ${JSON.stringify(field)}, so the expression does not read what was attested${advice}`
      return [{ message, at: { expression, offset } }]
    })
  })
}

function returnsStatement({ fn, args }: CallNode, policy: CompiledPolicy): boolean {
  const argument = fn === 'extractPayload' ? resolveVariable(args[1], policy) : undefined
  if (argument === undefined) return false
  const name = readText(argument) ?? readSelection(argument)?.key
  const named = policy.attestations.filter((each) => each.name === name)
  return (named.length > 0 ? named : policy.attestations).every((each) => 'intoto' in each)
}

/** The first place where the field is selected, or looked for with `in`. */
function findField(ast: Node, field: string): number | undefined {
  const offsets: number[] = []
  walk(ast, (node) => {
    const selection = readSelection(node)
    if (selection?.key === field && !isNoStatement(selection.operand))
      offsets.push(selection.operand.pos[1])
    if (node.k === 'call' && node.fn === '@in' && readText(node.args[0]) === field)
      offsets.push(node.pos[0])
  })
  return offsets[0]
}

function isNoStatement(node: Node): boolean {
  return node.k === 'ident' ? node.name === 'variables' : readSelection(node)?.key === 'predicate'
}
