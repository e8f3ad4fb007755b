import { compile, formatIssues } from '../../cel/compile/compile.ts'
import { ADMISSION_VARIABLES } from '../../cel/compile/declare/admission.ts'
import { createEnvironment, type Environment } from '../../cel/compile/environment.ts'
import { quote, trim } from '../../cel/library/strings.ts'
import { kubernetesLibrary } from '../../cel/library/tiers/kyverno.ts'
import { compileRegex } from '../../cel/regex/engine.ts'
import { releasePlan } from '../../cel/release/plan.ts'
import type { Program } from '../../cel/run/program.ts'
import type { CompileResult, Issue, TypeName } from '../../cel/types.ts'
import type { FieldError } from '../status.ts'

/** An expression as it stands in a policy or webhook. */
export interface WrittenExpression {
  /** What the trace calls it: `validations[1]`. */
  name: string
  /** `spec.validations[1].expression`. */
  path: string
  source: string
}

/** An expression with its program, or with the error that the API server refuses it with. */
export type AdmissionExpression = WrittenExpression &
  ({ program: Program; error?: undefined } | { error: FieldError })

/** Where an expression stands decides what it may name. */
type Use = 'check' | 'message' | 'mutation'

export interface ExpressionRules {
  minor: number
  environment: Environment
  allowedTypes: readonly TypeName[]
  /** The API server compiles some fields without the white space around them. */
  isTrimmed?: boolean
  /** What it says of a blank expression. */
  whenBlank?: string
}

const regex = { compile: compileRegex }
// Both are bounded by the supported versions.
const environments = new Map<string, Environment>()
const planners = new Map<number, ReturnType<typeof releasePlan>>()

/** What a new expression may use: the libraries of the release before `minor`. */
export function admissionEnvironment(minor: number, use: Use, hasParams: boolean): Environment {
  const key = `${minor} ${use} ${hasParams}`
  const known = environments.get(key)
  if (known !== undefined) return known
  const declared = Object.entries(ADMISSION_VARIABLES).filter(
    ([name]) => use !== 'message' || !name.startsWith('authorizer'),
  )
  const environment = createEnvironment({
    profile: 'kubernetes',
    minor,
    isNew: true,
    variables: { ...Object.fromEntries(declared), ...(hasParams && { params: 'dyn' }) },
    patchTypes: use === 'mutation',
    regex,
  })
  environments.set(key, environment)
  return environment
}

/** Checks and plans an expression as the API server does when its object is created. */
export function compileExpression(
  written: WrittenExpression,
  rules: ExpressionRules,
): AdmissionExpression {
  const { environment, allowedTypes, isTrimmed } = rules
  const text = isTrimmed ? trim(written.source) : written.source
  return planExpression(written, compile(text, environment, { allowedTypes }), rules)
}

/** The second half of `compileExpression`, for variables, which are checked together. */
export function planExpression(
  written: WrittenExpression,
  result: CompileResult,
  { minor, isTrimmed, whenBlank = '' }: Omit<ExpressionRules, 'environment' | 'allowedTypes'>,
): AdmissionExpression {
  const { path, source } = written
  const refused = (error: Omit<FieldError, 'path'>) => ({ ...written, error: { path, ...error } })
  if (trim(source) === '') return refused({ type: 'Required value', detail: whenBlank })
  if (!result.ok) {
    const text = isTrimmed ? trim(source) : source
    const offset = source.indexOf(text) + (result.issues[0]?.offset ?? 0)
    const detail = issuesText(text, result.issues)
    return refused({ type: 'Invalid value', value: quote(text), detail, offset })
  }
  const planned = plannerOf(minor)(result.checked)
  if (planned.ok) return { ...written, program: planned.program }
  return refused({
    type: 'Internal error',
    detail: `program instantiation failed: ${planned.message}`,
  })
}

function plannerOf(minor: number): ReturnType<typeof releasePlan> {
  const planner =
    planners.get(minor) ?? releasePlan(minor, { implementations: kubernetesLibrary, regex })
  planners.set(minor, planner)
  return planner
}

function issuesText(text: string, issues: readonly Issue[]): string {
  const first = issues[0]?.message ?? ''
  if (first.startsWith('must evaluate to ')) return first
  // cel-go gives no place for the limits of its parser.
  const isLimit = /^expression (recursion limit|code point size)/.test(first)
  return `compilation failed: ${isLimit ? `ERROR: <input>:-1:0: ${first}` : formatIssues(text, issues)}`
}
