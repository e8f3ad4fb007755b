import { compile } from '#shared/cel/compile/compile.ts'
import { createEnvironment, type Environment } from '#shared/cel/compile/environment.ts'
import { kubernetesLibrary, kyvernoLibrary } from '#shared/cel/library/extended.ts'
import { specLibrary } from '#shared/cel/library/spec.ts'
import { type TaggedValue, toTagged } from '#shared/cel/library/tagged.ts'
import { loadRegex } from '#shared/cel/regex/load.ts'
import type { Activation, EvaluateOptions } from '#shared/cel/run/frame.ts'
import type { Library } from '#shared/cel/run/implementation.ts'
import { plan } from '#shared/cel/run/plan/profile.ts'
import type { Program, RunResult } from '#shared/cel/run/program.ts'
import type { Profile, RegexEngine, TypeName } from '#shared/cel/types.ts'

const LIBRARIES: Readonly<Record<Profile, Library>> = {
  kubernetes: kubernetesLibrary,
  kyverno: kyvernoLibrary,
  spec: specLibrary,
}

const VARIABLES: Readonly<Record<string, TypeName>> = {
  object: 'dyn',
  x: 'dyn',
  y: 'dyn',
  b: 'bool',
  authorizer: 'kubernetes.authorization.Authorizer',
}

/** The RE2 engine, loaded once for all tests. */
export const regex: RegexEngine = await loadRegex()

const environments = new Map<Profile, Environment>()

/** The environment of a profile with `object`, `x` and `y` of any type, `b` a bool, and in Kubernetes `authorizer`. */
export function environmentOf(profile: Profile): Environment {
  const known = environments.get(profile)
  if (known !== undefined) return known
  const { authorizer, ...others } = VARIABLES
  const variables = profile === 'kubernetes' ? { ...VARIABLES } : others
  const made = createEnvironment({ profile, variables, regex })
  environments.set(profile, made)
  return made
}

/** The program of an expression that is valid. */
export function programOf(expression: string, profile: Profile = 'kubernetes'): Program {
  const compiled = compile(expression, environmentOf(profile))
  if (!compiled.ok) throw new Error(`${expression}: ${compiled.issues[0]?.message}`)
  const planned = plan(compiled.checked, {
    profile,
    implementations: LIBRARIES[profile],
    regex,
  })
  if (!planned.ok) throw new Error(`${expression}: ${planned.message}`)
  return planned.program
}

/** Evaluates an expression. */
export function run(
  expression: string,
  activation: Activation = {},
  options: EvaluateOptions & { profile?: Profile } = {},
): RunResult {
  const { profile, ...rest } = options
  return programOf(expression, profile).evaluate(activation, rest)
}

/** Renders a result for test tables: a CEL literal, `none` or `error`. */
export function show(outcome: RunResult): string {
  return outcome.kind === 'value' ? text(toTagged(outcome.value)) : 'error'
}

function text(value: TaggedValue): string {
  if ('string' in value) return JSON.stringify(value.string)
  if ('int' in value) return value.int
  if ('uint' in value) return `${value.uint}u`
  if ('double' in value) return /^-?\d+$/.test(value.double) ? `${value.double}.0` : value.double
  if ('bool' in value) return String(value.bool)
  if ('null' in value) return 'null'
  if ('list' in value) return `[${value.list.map(text).join(', ')}]`
  if ('map' in value) {
    const entries = value.map.map(([key, entry]) => `${text(key)}: ${text(entry)}`)
    return `{${entries.sort().join(', ')}}`
  }
  if ('optional' in value) return value.optional === null ? 'none' : `of ${text(value.optional)}`
  if ('opaque' in value) return value.str
  const [content] = Object.values(value)
  return String(content)
}
