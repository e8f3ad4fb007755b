import { type TokenKind, tokenize } from '../../cel/compile/parse/lexer.ts'

// An API server compiles a match condition when it is written, and again while the next request
// waits. Parsing takes time for each token. The type checker then keeps one table of type variables
// for the whole expression, and copies it for each overload that it tries. So the time grows with
// the square of the number of operations, and long strings cost next to nothing.

/** The budget for all match conditions of one configuration. An API server gives up after 34 seconds. */
export const MAX_COMPILE_MS = 10_000

/** Both are measured on Kubernetes 1.37 and a slow core. docs/reference/limits.md has the method. */
const TOKEN_MS = 0.02
const COPIED_VARIABLE_MS = 0.0004

/** How often an operator or a function copies the table, and how many variables it adds. */
type Weight = readonly [copies: number, variables: number]

const toWeights = (table: Record<string, Weight>): ReadonlyMap<string, Weight> =>
  new Map(
    Object.entries(table).flatMap(([names, weight]) =>
      names.split(' ').map((name) => [name, weight]),
    ),
  )

const OPERATORS = toWeights({
  '! ,': [1, 0],
  '&& ||': [2, 0],
  '== != ?': [1, 1],
  in: [2, 2],
  '- * / %': [5, 0],
  '+': [9, 0],
  '< <= > >=': [14, 0],
})

const FUNCTIONS = toWeights({
  'or orValue hasValue value dyn type': [1, 1],
  'size all exists exists_one': [4, 0],
  'sum min max int double string timestamp': [5, 0],
  'map filter transformList transformMap': [11, 2],
})

const INDEX: Weight = [4, 2]
const OTHER_CALL: Weight = [1, 0]
const FREE: Weight = [0, 0]

/** Estimates the CPU time that an API server needs to compile an expression, in milliseconds. */
export function estimateCompileMs(expression: string): number {
  const tokens = tokenize(expression)
  let [variables, copied] = [0, 0]
  for (const [at, { kind, start, end }] of tokens.entries()) {
    const isCall = kind === 'ident' && tokens[at + 1]?.kind === '('
    const [copies, added] = isCall
      ? (FUNCTIONS.get(expression.slice(start, end)) ?? OTHER_CALL)
      : weighOperator(kind, tokens[at - 1]?.kind)
    copied += copies * variables
    variables += added
  }
  return tokens.length * TOKEN_MS + copied * COPIED_VARIABLE_MS
}

function weighOperator(kind: TokenKind, before: TokenKind | undefined): Weight {
  if (kind === '[') return before === 'ident' || before === ']' || before === ')' ? INDEX : FREE
  const marksOptional = kind === '?' && (before === '.' || before === '[')
  return marksOptional ? FREE : (OPERATORS.get(kind) ?? FREE)
}
