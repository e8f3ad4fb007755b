import type { Node } from '../ast.ts'
import { type Places, walk } from '../tree.ts'
import type { CompileResult, TypeName } from '../types.ts'
import { type CheckError, type CheckResult, check } from './check/check.ts'
import { TypeLimit } from './check/infer.ts'
import { validate } from './check/validators.ts'
import type { Environment } from './environment.ts'
import { issueAt, sortIssues } from './issues.ts'
import { tokenize } from './parse/lexer.ts'
import { parse } from './parse/parse.ts'
import { printDeclaredType, printType, type Type } from './type.ts'

export { formatIssues } from './issues.ts'

export interface CompileOptions {
  /** The result must have exactly one of these types. */
  allowedTypes?: readonly TypeName[]
}

/** Parses and type-checks an expression. Returns the checked expression or all issues. */
export function compile(
  source: string,
  environment: Environment,
  options: CompileOptions = {},
): CompileResult {
  const parsed = parse(source, environment.macros)
  if (!parsed.ok) return parsed
  const quoted =
    environment.validators.has('plain-fields') &&
    tokenize(source).find(({ kind }) => kind === 'quoted')
  if (quoted) {
    return {
      ok: false,
      issues: [issueAt('parse', source, quoted.start, "unsupported syntax: '`'")],
    }
  }
  const { places } = parsed
  const checked = check(parsed.ast, places, environment)
  const errors =
    checked.errors.length > 0 ? checked.errors : validated(checked, places, environment)
  if (errors.length > 0) {
    const issues = errors.map(({ offset, message, kind }) =>
      issueAt('check', source, offset, message, kind),
    )
    return { ok: false, issues: sortIssues(issues) }
  }
  const refused = resultError(checked.type, environment, options.allowedTypes)
  if (refused !== undefined) {
    return { ok: false, issues: [issueAt('check', source, 0, refused, 'result-type')] }
  }
  const type = printType(checked.type)
  return {
    ok: true,
    checked: { source, type, ast: checked.ast, needs: collectNeeds(checked.ast, environment) },
  }
}

/** Runs the AST validators, reporting a `TypeLimit` as an error. */
function validated(
  checked: CheckResult,
  places: Places,
  environment: Environment,
): readonly CheckError[] {
  try {
    return validate(checked, places, environment)
  } catch (thrown) {
    if (!(thrown instanceof TypeLimit)) throw thrown
    return [{ offset: places.of(checked.ast), message: thrown.message }]
  }
}

/**
 * Compiles without type checking, as cel-go runs parse-only trees: names are resolved where
 * possible, and overloads are dispatched at run time. The result type is `dyn`.
 */
export function compileUnchecked(source: string, environment: Environment): CompileResult {
  const parsed = parse(source, environment.macros)
  if (!parsed.ok) return parsed
  // The checker runs only to qualify identifiers. Its errors are left to surface at run time.
  const { ast } = check(parsed.ast, parsed.places, environment)
  walk(ast, (node) => {
    if (node.k === 'call') delete node.overloads
  })
  return { ok: true, checked: { source, type: 'dyn', ast, needs: collectNeeds(ast, environment) } }
}

/** The API server's error message for a result of the wrong type. */
function resultError(
  type: Type,
  environment: Environment,
  allowed: readonly TypeName[] | undefined,
): string | undefined {
  if (allowed === undefined) return undefined
  const types = allowed.map((name) => environment.type(name))
  if (types.some((each) => printType(each) === printType(type))) return undefined
  const names = types.map(printDeclaredType)
  const expected = names.length === 1 ? names[0] : `one of [${names.join(' ')}]`
  return `must evaluate to ${expected} but got ${printDeclaredType(type)}`
}

/** Functions that take a pattern. */
const PATTERN_FUNCTIONS: ReadonlySet<string> = new Set([
  'matches',
  'find',
  'findAll',
  'regex.extract',
  'regex.extractAll',
  'regex.replace',
])

function collectNeeds(ast: Node, environment: Environment): readonly string[] {
  const needs = new Set<string>()
  walk(ast, (node) => {
    if (node.k !== 'call') return
    if (PATTERN_FUNCTIONS.has(node.fn)) needs.add('regex')
    for (const host of environment.hostsOf(node.fn, node.overloads)) needs.add(host)
  })
  return [...needs].sort()
}
