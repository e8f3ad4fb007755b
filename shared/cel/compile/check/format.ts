import type { CallNode, Node } from '../../ast.ts'
import { getChildren } from '../../tree.ts'
import type { Type, TypeKind } from '../type.ts'

/** An error in a `format` call and the node to report it at. */
export interface FormatError {
  node: Node
  message: string
}

/** The argument types a clause accepts, and cel-go's error message for any other. */
interface Clause {
  kinds: ReadonlySet<TypeKind>
  message: string
}

type Clauses = Readonly<Record<string, Clause>>

function clause(kinds: string, message: string): Clause {
  // Each list below is spelled in type kinds.
  return { kinds: new Set(kinds.split(' ')) as Set<TypeKind>, message }
}

const STRING_KINDS = 'list map int uint double bool string timestamp bytes duration type null'
const STRING_CLAUSE = clause(
  STRING_KINDS,
  'string clause can only be used on strings, bools, bytes, ints, doubles, maps, lists, types, durations, and timestamps',
)

/** cel-go's original formatter, which the API server pins. */
const CLAUSES: Clauses = {
  s: STRING_CLAUSE,
  d: clause('int uint', 'decimal clause can only be used on integers'),
  f: clause('double string', 'fixed-point clause can only be used on doubles'),
  e: clause('double string', 'scientific clause can only be used on doubles'),
  b: clause('int uint bool', 'only integers and bools can be formatted as binary'),
  x: clause(
    'int uint string bytes',
    'only integers, byte buffers, and strings can be formatted as hex',
  ),
  o: clause('int uint', 'octal clause can only be used on integers'),
}

const NUMBERS = 'ints, uints, and doubles'

/** cel-go's newer formatter. */
const MIXED_CLAUSES: Clauses = {
  s: STRING_CLAUSE,
  d: clause('int uint double', `decimal clause can only be used on ${NUMBERS}`),
  f: clause('int uint double', `fixed-point clause can only be used on ${NUMBERS}`),
  e: clause('int uint double', `scientific clause can only be used on ${NUMBERS}`),
  b: clause('int uint bool', 'only ints, uints, and bools can be formatted as binary'),
  x: clause(
    'int uint string bytes',
    'only ints, uints, bytes, and strings can be formatted as hex',
  ),
  o: clause('int uint', 'octal clause can only be used on ints and uints'),
}

/**
 * Validates `"…".format([…])` when both are literals. Finds an unknown clause, an argument of the
 * wrong type, and too few or too many arguments.
 */
export function formatError(
  call: CallNode,
  typeOf: (node: Node) => Type,
  mixed: boolean,
): FormatError | undefined {
  const [list] = call.args
  const { target } = call
  if (target?.k !== 'const' || !('string' in target.value) || list?.k !== 'list') return undefined
  const clauses = mixed ? MIXED_CLAUSES : CLAUSES
  let used = 0
  for (const match of target.value.string.matchAll(/%(?:%|(\.\d*)?(.?))/gsu)) {
    if (match[0] === '%%') continue
    const error = clauseError(call, list.elements, used++, match, clauses, typeOf)
    if (error !== undefined) return error
  }
  if (used >= list.elements.length) return undefined
  const counts = `(expected ${used}, got ${list.elements.length})`
  return { node: call, message: `too many arguments supplied to string.format ${counts}` }
}

function clauseError(
  call: CallNode,
  args: readonly Node[],
  index: number,
  [, precision, letter = '']: RegExpMatchArray,
  clauses: Clauses,
  typeOf: (node: Node) => Type,
): FormatError | undefined {
  const syntaxError = clauseSyntaxError(precision, letter)
  if (syntaxError !== undefined) return { node: call, message: syntaxError }
  const arg = args[index]
  if (arg === undefined) return { node: call, message: `index ${index} out of range` }
  const lower = letter === 'X' ? 'x' : letter
  const known = Object.hasOwn(clauses, lower) ? clauses[lower] : undefined
  if (known === undefined) {
    const message = `could not parse formatting clause: unrecognized formatting clause "${letter}"`
    return { node: call, message }
  }
  const bad = known === STRING_CLAUSE ? unprintable(arg, typeOf) : refused(arg, known, typeOf)
  if (bad === undefined) return undefined
  const message = `error during formatting: ${known.message}, was given ${typeOf(bad).name}`
  return { node: bad, message }
}

function clauseSyntaxError(precision: string | undefined, letter: string): string | undefined {
  if (precision === undefined) return letter === '' ? 'unexpected end of string' : undefined
  const why = letter === '' ? 'could not find end of precision specifier' : undefined
  if (why !== undefined || precision === '.') {
    const reason = why ?? 'error while converting precision to integer'
    return `could not parse formatting clause: error while parsing precision: ${reason}`
  }
  return undefined
}

function refused(node: Node, { kinds }: Clause, typeOf: (node: Node) => Type): Node | undefined {
  const { kind } = typeOf(node)
  return kind === 'dyn' || kinds.has(kind) ? undefined : node
}

/** The first node that `%s` cannot format, searching through list and map literals. */
function unprintable(node: Node, typeOf: (node: Node) => Type): Node | undefined {
  const bad = refused(node, STRING_CLAUSE, typeOf)
  if (bad !== undefined || (node.k !== 'list' && node.k !== 'map')) return bad
  for (const child of getChildren(node)) {
    const found = unprintable(child, typeOf)
    if (found !== undefined) return found
  }
  return undefined
}
