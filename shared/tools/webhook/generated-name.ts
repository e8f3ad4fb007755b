import type { Node } from '../../cel/ast.ts'
import { findAllChains } from '../../cel/chains.ts'
import {
  OPTIONAL_MACROS,
  STANDARD_MACROS,
  TWO_VARIABLE_MACROS,
} from '../../cel/compile/parse/macros.ts'
import { parse } from '../../cel/compile/parse/parse.ts'
import { findFieldReads } from '../../policy/field-reads.ts'
import { listSuffixes, MAX_PREFIX_CHARS } from '../../policy/generated-name.ts'
import { enclose } from './condition-forms.ts'
import { applyEdit, type Edit, orderEdits } from './differences/rewrite.ts'
import type { WebhookCondition } from './types.ts'

const MACROS = Map.groupBy(
  [...STANDARD_MACROS, ...OPTIONAL_MACROS, ...TWO_VARIABLE_MACROS],
  ({ name }) => name,
)

const IS_UNNAMED = "request.?name.orValue('') == ''"
const PREFIX = `object.?metadata.?generateName.orValue('').find('^.{0,${MAX_PREFIX_CHARS}}')`
const NAME = 'generatedName'

/**
 * The form of an image policy's condition for the webhook that pins. An object with `generateName`
 * has no name there yet, so it is sent if the condition holds for a name that it may get. Other
 * objects do not wait for the functions.
 */
export function withGeneratedNames(condition: WebhookCondition): WebhookCondition {
  const { name, expression } = condition
  const ast = /\bname\b/.test(expression) ? parseCondition(expression) : undefined
  if (ast === undefined || !readsName(ast)) return condition
  const edits = [
    // Each read keeps its type, because the items of a list must all have the same one.
    ...replaceName(ast, 'object', ['metadata', 'name'], `dyn(${NAME})`),
    ...replaceName(ast, 'request', ['name'], NAME),
  ]
  const renamed = orderEdits(edits).reduce(applyEdit, expression)
  const suffixes = listSuffixes(ast).map((each) => `'${each}'`)
  const names = `[${suffixes.join(', ')}].map(suffix, string(object.?metadata.?name.orValue(${PREFIX} + suffix)))`
  const rest = parseCondition(renamed)
  // A name that is read through a loop variable or with `in` cannot be replaced, so mutate decides.
  const mayHold =
    rest && !readsName(rest) ? `${names}.exists(${NAME}, ${enclose(renamed)})` : 'true'
  return { name, expression: `${IS_UNNAMED} ? ${mayHold} : ${enclose(expression)}` }
}

function parseCondition(source: string): Node | undefined {
  const parsed = parse(source, MACROS)
  return parsed.ok ? parsed.ast : undefined
}

function readsName(ast: Node): boolean {
  return findFieldReads(ast, []).some(({ path }) =>
    ['name', 'object.metadata.name'].includes(path.join('.')),
  )
}

function replaceName(ast: Node, root: string, path: readonly string[], name: string): Edit[] {
  return findAllChains(ast, root)
    .filter(({ steps }) => steps.length === path.length)
    .filter(({ steps }) => steps.every(({ key }, at) => key === path[at]))
    .map(({ pos, steps, test }) => {
      const value = steps.some(({ optional }) => optional) ? `optional.of(${name})` : name
      return { pos, text: test ? 'true' : value }
    })
}
