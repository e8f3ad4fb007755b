import { compile, formatIssues } from '#shared/cel/compile/compile.ts'
import type { Environment } from '#shared/cel/compile/environment.ts'
import { DYN, isDyn, isOptional, type Type } from '#shared/cel/compile/type.ts'
import { toTagged } from '#shared/cel/library/tagged.ts'
import type { Activation } from '#shared/cel/run/frame.ts'
import type { Library } from '#shared/cel/run/implementation.ts'
import { plan } from '#shared/cel/run/plan/profile.ts'
import type { RunResult } from '#shared/cel/run/program.ts'
import { walk } from '#shared/cel/tree.ts'
import type {
  CheckedExpression,
  CompileResult,
  Issue,
  Profile,
  RegexEngine,
} from '#shared/cel/types.ts'
import { type CelValue, isList, isMap, mapEntries, Optional, typeName } from '#shared/cel/values.ts'
import { parseOnly } from '#test/fakes/cel/parse.ts'
import { print } from '#test/fakes/cel/print.ts'
import { sameTree } from '#test/fakes/cel/unexpand.ts'

/** Where expressions are compiled and run. */
export interface Setting {
  profile: Profile
  environment: Environment
  implementations: Library
  regex: RegexEngine
  activation: Activation
}

/** The outcome of an expression and the invariants it broke. */
export interface Examined {
  source: string
  phase: 'parse' | 'check' | 'program' | 'ok' | 'eval'
  type?: string
  /** The value as JSON with its type, or the error. */
  result: string
  cost?: number
  broken: readonly string[]
}

/** The cost limit: enough for nearly every expression, and quick to reach. */
const LIMIT = 100_000

/**
 * Compiles and runs an expression directly, reloaded from JSON and reprinted, and compares the
 * results.
 */
export function examine(source: string, setting: Setting): Examined {
  const broken: string[] = []
  const expect = (holds: boolean, what: string) => {
    if (!holds) broken.push(what)
  }
  const result = compile(source, setting.environment)
  checkPrinted(source, setting, expect)
  if (!result.ok) {
    checkIssues(source, result.issues, expect)
    const [first] = result.issues
    const phase = first?.phase ?? 'check'
    return { source, phase, result: first?.message ?? '', broken }
  }
  const { checked } = result
  const planned = planOf(checked, setting)
  if (!planned.ok) {
    return { source, phase: 'program', type: checked.type, result: planned.message, broken }
  }
  const run = (limit: number) => planned.program.evaluate(setting.activation, { limit })
  const outcome = run(LIMIT)
  const again = rerun(checked, setting)
  expect(!/internal error: \w*Error/.test(textOf(outcome)), textOf(outcome))
  expect(textOf(outcome) === textOf(run(LIMIT)), 'the second run differs from the first')
  expect(textOf(outcome) === again, `reloaded from JSON it gives ${again}`)
  checkLimits(outcome, run, expect)
  // `flatten` of a dynamic list has any type the context wants, as in cel-go.
  if (outcome.kind === 'value' && !source.includes('flatten')) {
    const type = setting.environment.type(checked.type)
    const holds = conforms(outcome.value, type) || isInferredFromDyn(checked, setting.environment)
    expect(holds, `${textOf(outcome)} is not of type ${checked.type}`)
  }
  const reprinted = rerunPrinted(checked, setting)
  expect(reprinted === `${checked.type} ${textOf(outcome)}`, `printed it gives ${reprinted}`)
  const phase = outcome.kind === 'value' ? 'ok' : 'eval'
  const { cost } = outcome
  return { source, phase, type: checked.type, result: textOf(outcome), cost, broken }
}

type Expect = (holds: boolean, what: string) => void

function planOf(checked: CheckedExpression, { profile, implementations, regex }: Setting) {
  return plan(checked, { profile, implementations, regex })
}

function textOf(outcome: RunResult): string {
  const result =
    outcome.kind === 'value' ? JSON.stringify(toTagged(outcome.value)) : outcome.message
  return `${result} at ${outcome.cost}`
}

function rerun(checked: CheckedExpression, setting: Setting): string {
  // A checked expression is plain JSON.
  const loaded = JSON.parse(JSON.stringify(checked)) as CheckedExpression
  const planned = planOf(loaded, setting)
  if (!planned.ok) return planned.message
  return textOf(planned.program.evaluate(setting.activation, { limit: LIMIT }))
}

function rerunPrinted(checked: CheckedExpression, setting: Setting): string {
  const printed = print(checked.ast)
  const result: CompileResult = compile(printed, setting.environment)
  if (!result.ok) return `${printed}: ${result.issues[0]?.message}`
  return `${result.checked.type} ${rerun(result.checked, setting)}`
}

/** parse ∘ print is the identity, apart from ids and ranges. */
function checkPrinted(source: string, { environment }: Setting, expect: Expect): void {
  const parsed = parseOnly(source, environment)
  if (!parsed.ok) return
  const printed = print(parsed.ast)
  const again = parseOnly(printed, environment)
  expect(again.ok && sameTree(parsed.ast, again.ast), `printed as ${printed} it is another tree`)
}

/** Every issue has a consistent source position and can be formatted. */
function checkIssues(source: string, issues: readonly Issue[], expect: Expect): void {
  expect(issues.length > 0, 'refused without an issue')
  for (const { offset, line, column, message } of issues) {
    const before = source.slice(0, offset).split('\n')
    expect(offset >= 0 && offset <= source.length, `${message}: offset ${offset}`)
    expect(line === before.length, `${message}: line ${line}`)
    expect(column === [...(before.at(-1) ?? '')].length + 1, `${message}: column ${column}`)
  }
  expect(formatIssues(source, issues).startsWith('ERROR: <input>:'), 'issues cannot be shown')
}

/** A run succeeds with a limit of exactly its cost, and stops with one unit less. */
function checkLimits(outcome: RunResult, run: (limit: number) => RunResult, expect: Expect): void {
  if (outcome.kind === 'error' && outcome.code === 'cost') {
    expect(outcome.cost > LIMIT, `stopped at ${outcome.cost}`)
    return
  }
  expect(outcome.cost >= 0 && Number.isInteger(outcome.cost), `cost ${outcome.cost}`)
  expect(outcome.cost <= LIMIT, `cost ${outcome.cost} is past the limit`)
  expect(textOf(run(outcome.cost)) === textOf(outcome), 'with just enough it differs')
  if (outcome.cost === 0) return
  const short = run(outcome.cost - 1)
  expect(short.kind === 'error' && short.code === 'cost', 'one unit less is enough as well')
}

/**
 * True if a generic function gets a dynamic operand. As in cel-go, the context then decides the
 * type of its result: `dyn(optional.of(1u)).orValue(2)` is checked as an int.
 */
function isInferredFromDyn({ ast }: CheckedExpression, environment: Environment): boolean {
  const isGeneric = ({ kind, params }: Type): boolean => kind === 'param' || params.some(isGeneric)
  let found = false
  walk(ast, (node) => {
    if (node.k !== 'call') return
    const { signatures = [] } = environment.function(node.fn) ?? {}
    if (!signatures.some(({ result }) => isGeneric(result))) return
    found ||= [...(node.target ? [node.target] : []), ...node.args].some((operand) => {
      const alone = compile(print(operand), environment)
      if (!alone.ok) return false
      const type = environment.type(alone.checked.type)
      // These functions take their type from inside a list's optionals, so `list(dyn)` leaves it open.
      return isDyn(type) || (/unwrap(Opt)?$/.test(node.fn) && type.params.some(isDyn))
    })
  })
  return found
}

/** True when the value has the type that the checker inferred. */
function conforms(value: CelValue, type: Type): boolean {
  if (isDyn(type) || type.kind === 'param') return true
  if (isOptional(type)) {
    const [inner] = type.params
    // `or` returns its argument unchecked, as in cel-go.
    if (!(value instanceof Optional)) return true
    return value.value === undefined || inner === undefined || conforms(value.value, inner)
  }
  if (value === null) return type.kind === 'null' || !SCALAR.has(type.kind) || type.nullable
  if (type.kind === 'list') {
    const [element = DYN] = type.params
    return isList(value) && [...value].every((each) => conforms(each, element))
  }
  if (type.kind === 'map') {
    const [key, item] = type.params
    if (!isMap(value) || key === undefined || item === undefined) return isMap(value)
    return [...mapEntries(value)].every(([k, v]) => conforms(k, key) && conforms(v, item))
  }
  return typeName(value) === type.name
}

const SCALAR: ReadonlySet<string> = new Set(
  'bool int uint double string bytes list map type'.split(' '),
)
