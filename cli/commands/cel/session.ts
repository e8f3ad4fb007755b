import { Cache } from '#shared/cache.ts'
import { compile, compileUnchecked, formatIssues } from '#shared/cel/compile/compile.ts'
import { compose } from '#shared/cel/compile/composition.ts'
import type { Environment } from '#shared/cel/compile/environment.ts'
import type { Faulted } from '#shared/cel/fault.ts'
import { KYVERNO_CONTEXT_VALUES } from '#shared/cel/library/kyverno-context.ts'
import { type TaggedValue, toTagged } from '#shared/cel/library/tagged.ts'
import { loadRegex } from '#shared/cel/regex/load.ts'
import { createReleasePlanner } from '#shared/cel/release/plan.ts'
import { serverVariableWording } from '#shared/cel/release/wording.ts'
import type { Activation } from '#shared/cel/run/frame.ts'
import { plan } from '#shared/cel/run/plan/profile.ts'
import type { Program, RunResult } from '#shared/cel/run/program.ts'
import { type NamedProgram, Variables } from '#shared/cel/run/variables.ts'
import type {
  CompileResult,
  Host,
  Issue,
  Profile,
  RegexEngine,
  TypeName,
} from '#shared/cel/types.ts'
import { AdmissionError } from '#shared/errors.ts'
import { CEL_KEPT_CHARS, CEL_KEPT_PROGRAMS } from '#shared/limits/cel.ts'
import {
  createLocalHost,
  findImages,
  kubernetesEnvironment,
  kyvernoEnvironment,
  LIBRARIES,
  specEnvironment,
} from './environments.ts'
import {
  type CelRequest,
  INPUT_NAMES,
  type Input,
  type PolicyRequest,
  type SpecRequest,
} from './request.ts'

/** The result of one expression, serialised as JSON in this member order. */
export interface CelRecord {
  /** The phase it stopped in: `input` is a malformed line, `eval` a runtime error (with a cost). */
  phase: 'input' | 'parse' | 'check' | 'program' | 'eval' | 'ok'
  type?: TypeName
  value?: TaggedValue
  cost?: number
  /** Cost of the variables, where there are some. */
  varCost?: number
  error?: string
}

/** A record with its compile issues in structured form. */
export interface CelEvaluation extends Faulted {
  record: CelRecord
  issues: readonly Issue[]
  /** Policy variables that failed to compile. */
  variables: readonly InvalidVariable[]
}

interface InvalidVariable {
  name: string
  source: string
  /** The formatted issues, or the planning error if there are none. */
  error: string
  issues: readonly Issue[]
}

export interface CelSessionOptions {
  /** The Kubernetes minor version to emulate; if absent, CEL behaves as in deployed policies. */
  minor?: number
  /** Epoch milliseconds. */
  now: () => number
}

/** An expression ready to run, or why it is not. */
type Compiled =
  { program: Program; type: TypeName } | { record: CelRecord; issues: readonly Issue[] }

/** The variables of a policy, and the environment that has them. */
interface PolicyScope {
  environment: Environment
  programs: readonly NamedProgram[]
  invalidVariables: CelEvaluation['variables']
}

/** Evaluates expressions, caching compiled programs so that a repeated one is only run. */
export class CelSession {
  readonly #regex: RegexEngine
  readonly #host: Host
  readonly #minor: number | undefined
  readonly #releasePlan: ReturnType<typeof createReleasePlanner> | undefined
  readonly #environments = new Map<Profile, Environment>()
  readonly #compiled = new Cache<Compiled>(CEL_KEPT_PROGRAMS)
  readonly #scopes = new Cache<PolicyScope>(CEL_KEPT_PROGRAMS)
  readonly #specEnvironments = new Cache<Environment>(CEL_KEPT_PROGRAMS)

  private constructor(regex: RegexEngine, { now, minor }: CelSessionOptions) {
    this.#regex = regex
    this.#host = createLocalHost(now)
    this.#minor = minor
    if (minor === undefined) return
    // Fail on an unsupported version now rather than at the first expression.
    this.#environment('kubernetes')
    this.#releasePlan = createReleasePlanner(minor, {
      implementations: LIBRARIES.kubernetes,
      regex,
    })
  }

  /** Creates a session; asynchronous because any expression may need the regex engine. */
  static async open(options: CelSessionOptions): Promise<CelSession> {
    return new CelSession(await loadRegex(), options)
  }

  /** Evaluates a request. Throws `CEL_CHECK` for an invalid declared type or Kubernetes version. */
  run(request: CelRequest): CelEvaluation {
    return request.profile === 'spec' ? this.#runSpec(request) : this.#runPolicy(request)
  }

  // --- admission policies

  #runPolicy(request: PolicyRequest): CelEvaluation {
    const { profile, expr, variables, input } = request
    const key = JSON.stringify([profile, variables])
    const scope = cached(this.#scopes, key, () => this.#scope(request))
    const compiled = cached(this.#compiled, JSON.stringify([key, expr]), () =>
      this.#compile(profile, compile(expr, scope.environment), expr),
    )
    if ('record' in compiled) return { ...compiled, variables: scope.invalidVariables }
    const activation = createActivation(profile, input)
    const options = { host: this.#host }
    if (variables.length === 0) {
      return toEvaluation(compiled.type, compiled.program.evaluate(activation, options), {})
    }
    const values = new Variables(scope.programs, activation, serverVariableWording)
    const outcome = compiled.program.evaluate({ ...activation, variables: values }, options)
    const answer = toEvaluation(compiled.type, outcome, { varCost: values.cost })
    return { ...answer, variables: scope.invalidVariables }
  }

  #scope({ profile, variables }: PolicyRequest): PolicyScope {
    const listed = variables.map(({ name, expr }) => ({ name, expression: expr }))
    const composed = compose(this.#environment(profile), listed)
    const invalidVariables: InvalidVariable[] = []
    const programs = composed.variables.map(({ name, result }, i): NamedProgram => {
      const source = listed[i]?.expression ?? ''
      const compiled = this.#compile(profile, result, source)
      if ('program' in compiled) return { name, program: compiled.program }
      const error = compiled.record.error ?? compiled.record.phase
      invalidVariables.push({ name, source, error, issues: compiled.issues })
      return { name, program: { error: error } }
    })
    return { environment: composed.environment, programs, invalidVariables }
  }

  #environment(profile: PolicyRequest['profile']): Environment {
    return this.#environments.getOrInsertComputed(profile, () =>
      profile === 'kubernetes'
        ? kubernetesEnvironment(this.#minor, this.#regex)
        : kyvernoEnvironment(this.#regex),
    )
  }

  // --- the specification

  #runSpec(request: SpecRequest): CelEvaluation {
    const { bindings, ...rest } = request
    const compiled = cached(this.#compiled, JSON.stringify(rest), () => this.#compileSpec(request))
    if ('record' in compiled) return { ...compiled, variables: [] }
    return toEvaluation(compiled.type, compiled.program.evaluate(bindings), {})
  }

  #compileSpec({ expr, vars, container, functions, ...how }: SpecRequest): Compiled {
    const base = cached(this.#specEnvironments, JSON.stringify([container, functions]), () =>
      declaring(() => specEnvironment({ container, functions })),
    )
    const environment = declaring(() => base.extend(vars))
    const result = (how.disableCheck ? compileUnchecked : compile)(expr, environment)
    if (result.ok && how.checkOnly) {
      return { record: { phase: 'ok', type: result.checked.type }, issues: [] }
    }
    return this.#compile('spec', result, expr)
  }

  // --- both

  #compile(profile: Profile, result: CompileResult, source: string): Compiled {
    if (!result.ok) {
      const phase = result.issues[0]?.phase ?? 'parse'
      const error = formatIssues(source, result.issues)
      return { record: { phase, error }, issues: result.issues }
    }
    const { checked } = result
    const implementations = LIBRARIES[profile]
    const planned =
      profile === 'kubernetes' && this.#releasePlan
        ? this.#releasePlan(checked)
        : plan(checked, { profile, implementations, regex: this.#regex })
    if (planned.ok) return { program: planned.program, type: checked.type }
    return {
      record: { phase: 'program', type: checked.type, error: planned.message },
      issues: [],
    }
  }
}

/** Memoises `make` under `key`, unless the key is unusually long. */
function cached<T>(cache: Cache<T>, key: string, make: () => T): T {
  const known = cache.get(key, 0)
  if (known !== undefined) return known
  const made = make()
  if (key.length <= CEL_KEPT_CHARS) cache.set(key, made, Number.POSITIVE_INFINITY)
  return made
}

/** Reports an unparsable type name in a declaration (a TypeError) as the user's `CEL_CHECK`. */
function declaring<T>(make: () => T): T {
  try {
    return make()
  } catch (thrown) {
    if (!(thrown instanceof TypeError)) throw thrown
    throw new AdmissionError('CEL_CHECK', thrown.message, { cause: thrown })
  }
}

function createActivation(profile: PolicyRequest['profile'], input: Input | undefined): Activation {
  const context = profile === 'kyverno' ? KYVERNO_CONTEXT_VALUES : {}
  if (input === undefined) return context
  const named = INPUT_NAMES.map((name) => [name, input[name] ?? null])
  const images = profile === 'kyverno' ? { images: () => findImages(input) } : {}
  return { ...context, ...Object.fromEntries(named), ...images }
}

function toEvaluation(
  type: TypeName,
  outcome: RunResult,
  varCost: { varCost?: number },
): CelEvaluation {
  const fault = outcome.kind === 'error' ? outcome.fault : undefined
  return { record: toRecord(type, outcome, varCost), issues: [], variables: [], fault }
}

function toRecord(type: TypeName, outcome: RunResult, varCost: { varCost?: number }): CelRecord {
  const { cost } = outcome
  if (outcome.kind === 'error') {
    return { phase: 'eval', type, cost, ...varCost, error: outcome.message }
  }
  try {
    return { phase: 'ok', type, value: toTagged(outcome.value), cost, ...varCost }
  } catch (thrown) {
    // Shared substructure can make a value vastly larger serialised than it is in memory.
    if (!(thrown instanceof RangeError)) throw thrown
    return { phase: 'eval', type, cost, ...varCost, error: thrown.message }
  }
}
