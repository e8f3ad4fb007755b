import { nestFaults } from '../../../cel/fault.ts'
import { toTagged } from '../../../cel/library/tagged.ts'
import { formatValue } from '../../../cel/library/value-text.ts'
import {
  serverVariableWording,
  serverWording,
  withOperandTypes,
} from '../../../cel/release/wording.ts'
import { type Activation, BUDGET_MESSAGE } from '../../../cel/run/frame.ts'
import type { RunResult } from '../../../cel/run/program.ts'
import { type NamedProgram, Variables } from '../../../cel/run/variables.ts'
import type { Budget } from '../../../cel/types.ts'
import {
  CelError,
  type CelResult,
  type CelValue,
  isList,
  isMap,
  Message,
  mapEntries,
  Optional,
} from '../../../cel/values.ts'
import { describeError } from '../../../policy/error-wording.ts'
import { truncate } from '../../../truncate.ts'
import type { ChainContext } from '../context.ts'
import type { InputObject, InputPlace } from '../source.ts'
import type { ExpressionTrace } from '../trace.ts'
import { runForVersion } from './any-version.ts'
import { createAuthorizerHost } from './authorizer.ts'
import type { AdmissionExpression } from './compile.ts'

/** The place of a field in its file. */
export type FieldPlaces = (path: string) => InputPlace | undefined

/** Looks each field up once, however many requests are traced. */
export function createPlaceLookup(locate: InputObject['locate']): FieldPlaces {
  const known = new Map<string, InputPlace>()
  return (path) => {
    if (locate !== undefined && !known.has(path)) known.set(path, locate(path))
    return known.get(path)
  }
}

export type PolicyVariables = ReadonlyMap<string, AdmissionExpression>

const NO_VARIABLES: PolicyVariables = new Map()
const CYCLE = {
  kind: 'error',
  code: 'evaluation',
  message: 'it depends on itself',
  cost: 0,
  pending: false,
} as const

/** Evaluates the expressions of one step of the trace, and keeps their values and costs. */
export class Evaluator {
  readonly traces: ExpressionTrace[] = []
  readonly #context: ChainContext
  readonly #places: FieldPlaces
  readonly #variables: PolicyVariables

  constructor(context: ChainContext, places: FieldPlaces, variables = NO_VARIABLES) {
    this.#context = context
    this.#places = places
    this.#variables = variables
  }

  /**
   * The result of each expression, or one error in place of them all if the budget runs out. Each
   * group evaluates the variables that it reads anew, and pays for them once.
   */
  group(
    expressions: readonly AdmissionExpression[],
    inputs: Activation,
    budget: Budget,
  ): CelResult[] | CelError {
    if (expressions.length === 0) return []
    const activation = this.#withVariables(inputs)
    const options = { host: createAuthorizerHost(this.#context), budget }
    const results: CelResult[] = []
    for (const expression of expressions) {
      const { program } = expression
      if ('error' in program) return new CelError(`compilation error: ${program.error}`)
      const { spent } = budget
      const result = runForVersion(expression, program, this.#context, (each) =>
        each.evaluate(activation, options),
      )
      this.#context.charge?.(budget.spent - spent)
      this.#trace(expression, result)
      if (isOutOfBudget(result, budget)) return new CelError(BUDGET_MESSAGE)
      results.push(getResult(expression, result))
    }
    return results
  }

  #withVariables(inputs: Activation): Activation {
    if (this.#variables.size === 0) return inputs
    const programs: NamedProgram[] = []
    for (const [name, each] of this.#variables) programs.push({ name, program: this.#traced(each) })
    return { ...inputs, variables: new Variables(programs, inputs, serverVariableWording) }
  }

  #traced(variable: AdmissionExpression): NamedProgram['program'] {
    const { program } = variable
    if ('error' in program) return program
    let hasStarted = false
    return {
      evaluateFor: (parent, activation) => {
        // The type checker lets a cycle through when two variables have the same name.
        if (hasStarted) return CYCLE
        hasStarted = true
        const result = runForVersion(variable, program, this.#context, (each) =>
          each.evaluateFor(parent, activation),
        )
        this.#trace(variable, result)
        return result.kind === 'error' ? { ...result, message: serverWording(result) } : result
      },
    }
  }

  #trace(
    { name, path, source: expression, readsManagedFields }: AdmissionExpression,
    result: RunResult,
  ): void {
    if (readsManagedFields) {
      this.#context.assume(
        'no result depends on metadata.managedFields (an expression reads that field, but it is not simulated)',
      )
    }
    if (this.#context.isTraced === false) return
    const { cost } = result
    const place = this.#places(path)
    this.traces.push(
      result.kind === 'value'
        ? { name, expression, value: formatPreview(result.value), cost, place }
        : { name, expression, error: withOperandTypes(result), cost, place },
    )
  }
}

/** A variable that exhausts the budget is stopped before its cost is booked. */
function isOutOfBudget(result: RunResult, budget: Budget): boolean {
  return budget.spent > budget.limit || (result.kind === 'error' && result.fault?.kind === 'budget')
}

function getResult({ source }: AdmissionExpression, result: RunResult): CelResult {
  if (result.kind === 'value') return result.value
  const cause = serverWording(result)
  const start = `expression '${source}' resulted in error: `
  const [message, plain] = [start + cause, start + describeError({ ...result, message: cause })]
  return new CelError(message, nestFaults([result, { fault: { kind: 'worded', message, plain } }]))
}

/** An expression's value in the trace, characters: two lines of a terminal. */
const MAX_TRACED_VALUE_CHARS = 200

/** The start of a value in CEL's notation. What does not fit is never visited. */
function formatPreview(value: CelValue): string {
  return truncate(appended('', value), MAX_TRACED_VALUE_CHARS)
}

function appended(text: string, value: CelValue): string {
  if (text.length > MAX_TRACED_VALUE_CHARS) return text
  if (typeof value === 'boolean') return text + value
  if (typeof value === 'string')
    return text + JSON.stringify(value.slice(0, MAX_TRACED_VALUE_CHARS))
  if (value instanceof Uint8Array) {
    return text + formatValue(toTagged(value.slice(0, MAX_TRACED_VALUE_CHARS)))
  }
  if (isList(value)) return `${joined(`${text}[`, value, appended)}]`
  if (isMap(value)) return `${joined(`${text}{`, mapEntries(value), withEntry)}}`
  if (value instanceof Message)
    return `${joined(`${text}${value.type}{`, value.fields, withField)}}`
  if (value instanceof Optional && value.value !== undefined) {
    return `${appended(`${text}optional.of(`, value.value)})`
  }
  return text + formatValue(toTagged(value))
}

function withEntry(text: string, [key, value]: [CelValue, CelValue]): string {
  return appended(`${appended(text, key)}: `, value)
}

function withField(text: string, [name, value]: [string, CelValue]): string {
  return appended(`${text}${name}: `, value)
}

function joined<T>(
  start: string,
  items: Iterable<T>,
  add: (text: string, item: T) => string,
): string {
  let text = start
  for (const item of items) {
    if (text.length > MAX_TRACED_VALUE_CHARS) break
    text = add(text.length === start.length ? text : `${text}, `, item)
  }
  return text
}
