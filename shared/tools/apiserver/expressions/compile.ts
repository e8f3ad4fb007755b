import { compile, formatIssues } from '../../../cel/compile/compile.ts'
import { ADMISSION_VARIABLES } from '../../../cel/compile/declare/admission.ts'
import { createEnvironment, type Environment } from '../../../cel/compile/environment.ts'
import { NEWEST_MINOR } from '../../../cel/compile/profiles.ts'
import { kubernetesLibrary } from '../../../cel/library/extended.ts'
import { trim } from '../../../cel/library/strings.ts'
import { compileRegex } from '../../../cel/regex/engine.ts'
import { createReleasePlanner } from '../../../cel/release/plan.ts'
import type { Activation } from '../../../cel/run/frame.ts'
import type { Program } from '../../../cel/run/program.ts'
import type { CompileResult, Issue, TypeName } from '../../../cel/types.ts'
import type { ObjectField } from '../kinds/validation/field.ts'
import { quoted } from '../kinds/validation/printed.ts'
import type { FieldError } from '../status.ts'
import { FIELDS_TIME, MAY_DIFFER } from '../verified-list.ts'

export interface AdmissionExpression {
  /** What the trace calls it: `validations[1]`. */
  name: string
  /** `spec.validations[1].expression`. */
  path: string
  source: string
  readsManagedFields: boolean
  /** An expression with an error keeps its object from being stored. */
  program: Program | { error: string }
}

/** The field that holds an expression determines which variables it may use. */
type Use = 'check' | 'message' | 'mutation'

/** The release that runs an expression, and what the expression may name. */
export interface ExpressionTarget {
  minor: number
  environment: Environment
}

/** The API server treats each field that holds an expression a little differently. */
interface FieldRules {
  allowedTypes?: readonly TypeName[]
  /** Whether it checks the text without the white space around it, and whether it quotes it so. */
  trims?: 'checked' | 'checked and quoted'
  whenBlank?: Omit<FieldError, 'path'>
  /** The result of the type checker, for variables, which are checked together. */
  checked?: CompileResult | undefined
}

const regex = { compile: compileRegex }
// Both are bounded by the supported versions.
const environments = new Map<string, Environment>()
const planners = new Map<number, ReturnType<typeof createReleasePlanner>>()

/** What a new expression may use: the libraries of the release before `minor`. */
export function getAdmissionEnvironment(minor: number, use: Use, hasParams: boolean): Environment {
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

/** Compiles a field as the API server does on creation, and adds to the field's errors. */
export function compileExpression(
  field: ObjectField,
  name: string,
  target: ExpressionTarget,
  rules: FieldRules,
): AdmissionExpression {
  const { path, text: source } = field
  const made = getProgram(source, target, rules)
  const readsManagedFields = source
    .replaceAll(MAY_DIFFER, '')
    .replaceAll(FIELDS_TIME, '')
    .includes('managedFields')
  if ('evaluate' in made) return { name, path, source, readsManagedFields, program: made }
  field.errors.push({ path, ...made })
  return { name, path, source, readsManagedFields, program: { error: made.detail ?? made.type } }
}

function getProgram(
  source: string,
  { minor, environment }: ExpressionTarget,
  rules: FieldRules,
): Program | Omit<FieldError, 'path'> {
  if (trim(source) === '') return rules.whenBlank ?? { type: 'Required value' }
  const text = rules.trims ? trim(source) : source
  const result = rules.checked ?? compile(text, environment, rules)
  if (!result.ok) {
    return {
      type: 'Invalid value',
      value: quoted(rules.trims === 'checked' ? source : text),
      detail: issuesText(text, result.issues),
      offset: source.indexOf(text) + (result.issues[0]?.offset ?? 0),
    }
  }
  const planned = getPlanner(minor)(result.checked)
  if (planned.ok) return planned.program
  return { type: 'Internal error', detail: `program instantiation failed: ${planned.message}` }
}

/** Turns checked expressions into programs, as this release does. */
export function getPlanner(minor: number): ReturnType<typeof createReleasePlanner> {
  const planner =
    planners.get(minor) ??
    createReleasePlanner(minor, { implementations: kubernetesLibrary, regex })
  planners.set(minor, planner)
  return planner
}

/** True if a match condition holds. One that ends in an error does not. */
export type ConditionTest = (variables: Activation) => boolean

/** Compiles a webhook's match condition for the newest release. Undefined if it does not compile. */
export function compileConditionTest(source: string): ConditionTest | undefined {
  const compiled = compile(source, getAdmissionEnvironment(NEWEST_MINOR, 'check', false))
  const planned = compiled.ok ? getPlanner(NEWEST_MINOR)(compiled.checked) : undefined
  if (!planned?.ok) return undefined
  const { program } = planned
  return (variables) => {
    const result = program.evaluate(variables)
    return result.kind === 'value' && result.value === true
  }
}

function issuesText(text: string, issues: readonly Issue[]): string {
  const [first] = issues
  if (first?.kind === 'result-type') return first.message
  // cel-go gives no place for the limits of its parser.
  const listed =
    first?.kind === 'limit' ? `ERROR: <input>:-1:0: ${first.message}` : formatIssues(text, issues)
  return `compilation failed: ${listed}`
}
