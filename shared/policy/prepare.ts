import type { Node } from '../cel/ast.ts'
import { coreLibrary } from '../cel/library/core.ts'
import { loadRegex } from '../cel/regex/load.ts'
import { isBuiltIn } from '../cel/run/call.ts'
import { kubernetesCosts } from '../cel/run/cost/kubernetes.ts'
import type { Costs } from '../cel/run/cost/standard.ts'
import type { Activation } from '../cel/run/frame.ts'
import type { Library } from '../cel/run/implementation.ts'
import { type PlanOptions, planWith } from '../cel/run/plan/planner.ts'
import type { Program } from '../cel/run/program.ts'
import { getChildren } from '../cel/tree.ts'
import type { CheckedExpression, RegexEngine } from '../cel/types.ts'
import { AdmissionError } from '../errors.ts'
import type { Attestation } from '../signature/types.ts'
import { attestorValues } from './attestor-values.ts'
import type { EachConfig, prepareEachConfig } from './each-config.ts'
import type { evaluateEachPlatform } from './each-platform.ts'
import { describeError } from './error-wording.ts'
import type { PreparedCondition } from './exception-conditions.ts'
import type { Exceptions, prepareExceptions } from './exemption.ts'
import { compileGlob, type Glob } from './glob.ts'
import { CONFIG_CALLS } from './host-functions.ts'
import { AttestorValue, IMAGE_LIBRARY } from './image-library.ts'
import type { RequestView } from './request-view.ts'
import type { WithholdSecrets } from './secrets.ts'
import {
  type CompiledCondition,
  type CompiledPolicy,
  type PatchType,
  type PlannedExpression,
  type PolicyAttestor,
  SECRET_RESOURCES,
  type UnresolvedAttestor,
} from './types.ts'

/** A policy with planned expressions, made once per instance and shared by concurrent requests. */
export interface PreparedPolicy {
  readonly policy: CompiledPolicy
  /** In the order in which they run. */
  readonly matchConditions: readonly PreparedCondition[]
  /** `matchImageReferences`: an image matches if any does, or if there are none. */
  readonly references: readonly (Glob | Program)[]
  readonly extractors: readonly { name: string; program: PlannedExpression; isBuiltIn?: true }[]
  readonly variables: readonly { name: string; program: Program }[]
  readonly validations: readonly {
    program: PlannedExpression
    message: string | undefined
    messageProgram: PlannedExpression | undefined
  }[]
  /** These are not filtered yet, because applying their values can fail too. */
  readonly mutations: readonly { patchType: PatchType; program: Program }[]
  readonly withholdSecrets: WithholdSecrets
  readonly auditAnnotations: readonly { key: string; program: PlannedExpression }[]
  /**
   * Makes the CEL variable `attestors`. `activation` is called only if an attestor's expression
   * runs.
   */
  readonly attestors: (activation: () => Activation) => Readonly<Record<string, AttestorValue>>
  /** The CEL variable `attestations`: each name stands for itself. */
  readonly attestations: Readonly<Record<string, string>>
  /** The first stage that reads `namespaceObject` in every namespace; absent if none does. */
  readonly readsNamespace?: 'match' | 'evaluation'
  /** Absent where no exception refers to the policy. */
  readonly exceptions?: Exceptions
  /** Present if the policy is evaluated for each platform. */
  readonly evaluateEachPlatform?: Runtime['evaluateEachPlatform']
  /** Present if a rule about an image's config has to hold for several platforms of an index. */
  readonly eachConfig?: EachConfig | undefined
  /** Set in a copy that is evaluated as if it had no `verifyDigest`. */
  readonly acceptsTags?: boolean
  /**
   * Present in the copy for one request that is evaluated in the place of other policies, which like
   * itself match none of the request's images.
   */
  readonly standsFor?: SkippedPolicies
  /** Present in the copy for one request that only adds ephemeral containers. */
  readonly debug?: {
    /** Leaves out the images that run already, if the policy checks each image by itself. */
    selectImages(lists: ImageLists, view: RequestView): ImageLists
  }
}

/** The policies of an indexed group that match no image of a request, with the one that is evaluated. */
export interface SkippedPolicies {
  has(name: string): boolean
  load(): CompiledPolicy[]
}

/** The images of a request by the name of their list, as in the CEL variable `images`. */
export type ImageLists = Readonly<Record<string, readonly string[]>>

/** The entry in an expression's `needs` that says it reads `namespaceObject`. */
export const NAMESPACE_NEED = 'namespaceObject'

/** The parts of the CEL runtime that only some policies use, each loaded when the first such policy comes along. */
export interface Runtime {
  regex?: RegexEngine
  /** The extended library; absent if the core library is enough. */
  library?: Library
  prepareExceptions?: typeof prepareExceptions
  withholdSecrets?: WithholdSecrets
  evaluateEachPlatform?: typeof evaluateEachPlatform
  prepareEachConfig?: typeof prepareEachConfig
}

/** Loads the optional parts of the runtime that a policy needs. */
export async function loadRuntime(policy: CompiledPolicy): Promise<Runtime> {
  const expressions = everyExpression(policy)
  const runtime = await createRuntime(expressions)
  if (policy.exceptions.length > 0) {
    const { prepareExceptions } = await import('./exemption.ts')
    runtime.prepareExceptions = prepareExceptions
  }
  if (policy.isPerPlatform)
    runtime.evaluateEachPlatform = (await import('./each-platform.ts')).evaluateEachPlatform
  if (expressions.some(readsConfig))
    runtime.prepareEachConfig = (await import('./each-config.ts')).prepareEachConfig
  if (maySeeSecrets(policy)) {
    runtime.withholdSecrets = (await import('./secrets.ts')).createSecretFilter(policy)
  }
  return runtime
}

function readsConfig({ needs }: CheckedExpression): boolean {
  return needs.some((need) => CONFIG_CALLS.has(need))
}

function maySeeSecrets(policy: CompiledPolicy): boolean {
  const resources = policy.matchConstraints.resourceRules.flatMap((rule) => rule.resources)
  return (
    resources.some((each) => each[0] === '*' || SECRET_RESOURCES.has(each.split('/')[0] ?? '')) ||
    everyExpression(policy).some(({ needs }) => needs.includes('resource'))
  )
}

/** Loads the optional parts of the runtime that these expressions need. */
export async function createRuntime(expressions: readonly CheckedExpression[]): Promise<Runtime> {
  const runtime: Runtime = {}
  if (expressions.some(({ needs }) => needs.includes('regex'))) runtime.regex = await loadRegex()
  if (!expressions.every(({ ast }) => isWithin(ALWAYS, ast))) {
    runtime.library = (await import('../cel/library/extended.ts')).extendedLibrary
    if (expressions.some(({ ast }) => calls('x509.decode', ast))) {
      runtime.library = { ...runtime.library, ...(await import('./x509-library.ts')).X509_LIBRARY }
    }
  }
  return runtime
}

/** Marks an attestation as only counted, unless the policy extracts a payload. */
export function markIfCounted(policy: CompiledPolicy, attestation: Attestation): Attestation {
  return { ...attestation, isOnlyCounted: !readsPayload(policy) }
}

export function readsPayload(policy: CompiledPolicy): boolean {
  return everyExpression(policy).some(({ ast }) => calls('extractPayload', ast))
}

function calls(fn: string, node: Node): boolean {
  return (node.k === 'call' && node.fn === fn) || getChildren(node).some((each) => calls(fn, each))
}

/**
 * True when the library has every overload that the tree may call, including all candidates of a
 * dynamic dispatch.
 */
function isWithin(library: Library, node: Node): boolean {
  const isFunction = node.k === 'call' && !isBuiltIn(node.fn)
  const overloads = isFunction ? (node.overloads ?? ['']) : []
  return (
    overloads.every((id) => Object.hasOwn(library, id)) &&
    getChildren(node).every((child) => isWithin(library, child))
  )
}

/**
 * Plans every expression of a policy. Throws `CEL_PROGRAM` when one cannot be planned: impossible
 * for a policy that came from `loadPolicies`, unless a part of the runtime that `loadRuntime` gives
 * is missing.
 */
export function preparePolicy(policy: CompiledPolicy, runtime: Runtime = {}): PreparedPolicy {
  const options = planOptions(runtime)
  const program = (expression: CheckedExpression) => planned(policy, expression, options)
  const { withholdSecrets = (each) => each } = runtime
  // The results of variables and attestors reach nobody but through one of these.
  const filtered = (expression: CheckedExpression) => withholdSecrets(program(expression))
  return {
    policy,
    matchConditions: withLookupsLast(policy.matchConditions).map(({ name, expression }) => ({
      name,
      program: filtered(expression),
    })),
    references: policy.matchImageReferences.map((reference) =>
      'glob' in reference ? compileGlob(reference.glob) : program(reference.expression),
    ),
    extractors: policy.images.map(({ expression, ...extractor }) => ({
      ...extractor,
      program: filtered(expression),
    })),
    variables: policy.variables.map(({ name, expression }) => ({
      name,
      program: program(expression),
    })),
    validations: policy.validations.map((each) => ({
      program: filtered(each.expression),
      message: each.message,
      messageProgram:
        each.messageExpression && withholdSecrets(program(each.messageExpression), each),
    })),
    mutations: (policy.mutations ?? []).map(({ patchType, expression }) => ({
      patchType,
      program: program(expression),
    })),
    withholdSecrets,
    evaluateEachPlatform: runtime.evaluateEachPlatform,
    eachConfig: runtime.prepareEachConfig?.(policy),
    auditAnnotations: policy.auditAnnotations.map(({ key, valueExpression }) => ({
      key,
      program: withholdSecrets(program(valueExpression), null),
    })),
    attestors: attestorsOf(policy, program),
    attestations: byName(policy.attestations, (name) => name),
    ...readsNamespace(policy),
    ...exceptionsOf(policy, filtered, runtime),
  }
}

/** True for a condition that reads the cluster, a service, a registry or the time. */
export function looksUp({ expression }: CompiledCondition): boolean {
  return expression.needs.some((need) => need !== 'regex' && need !== NAMESPACE_NEED)
}

/** A condition that is false without a lookup then saves the lookups of the others. */
function withLookupsLast(conditions: readonly CompiledCondition[]): CompiledCondition[] {
  return [...conditions].sort((a, b) => Number(looksUp(a)) - Number(looksUp(b)))
}

function attestorsOf(
  { attestors }: CompiledPolicy,
  program: (expression: CheckedExpression) => Program,
): PreparedPolicy['attestors'] {
  const all = byName(attestors, (each) => new AttestorValue(each))
  const planned = attestors.filter(isUnresolved).map((attestor) => ({
    name: attestor.name,
    texts: attestor.expressions.map(({ gives, expression }) => {
      return { gives, program: program(expression) }
    }),
  }))
  if (planned.length === 0) return () => all
  return (activation) => ({ ...all, ...attestorValues(planned, activation) })
}

function isUnresolved(attestor: PolicyAttestor): attestor is UnresolvedAttestor {
  return attestor.kind === 'unresolved'
}

function readsNamespace(policy: CompiledPolicy): Pick<PreparedPolicy, 'readsNamespace'> {
  const isRead = ({ needs }: CheckedExpression) => needs.includes(NAMESPACE_NEED)
  const exceptions = policy.exceptions.filter(({ onlyIn }) => onlyIn === undefined)
  const conditions = [policy, ...exceptions].flatMap((each) => each.matchConditions)
  // The conditions of a MutatingPolicy may read its variables.
  if (policy.mutations && policy.matchConditions.length > 0) conditions.push(...policy.variables)
  if (conditions.some(({ expression }) => isRead(expression))) return { readsNamespace: 'match' }
  return everyExpression({ ...policy, exceptions }).some(isRead)
    ? { readsNamespace: 'evaluation' }
    : {}
}

/** Throws rather than run a policy without its exceptions, which would give wrong verdicts. */
function exceptionsOf(
  policy: CompiledPolicy,
  program: (expression: CheckedExpression) => PlannedExpression,
  { prepareExceptions }: Runtime,
): Pick<PreparedPolicy, 'exceptions'> {
  if (policy.exceptions.length === 0) return {}
  if (prepareExceptions !== undefined) return { exceptions: prepareExceptions(policy, program) }
  throw new TypeError(`policy ${policy.name} has exceptions and no runtime for them`)
}

const ALWAYS: Library = { ...coreLibrary, ...IMAGE_LIBRARY }

/** The planning options of every expression of an image policy. */
export function planOptions({ regex, library }: Runtime): PlanOptions & { costs: Costs } {
  return {
    profile: 'kyverno',
    costs: kubernetesCosts,
    describeError,
    implementations: library === undefined ? ALWAYS : { ...library, ...IMAGE_LIBRARY },
    ...(regex === undefined ? {} : { regex }),
  }
}

/** Plans an expression of a policy. Throws `CEL_PROGRAM` if it cannot. */
export function planned(
  policy: CompiledPolicy,
  expression: CheckedExpression,
  options: PlanOptions & { costs: Costs },
): Program {
  const result = planWith(expression, options)
  if (result.ok) return result.program
  throw new AdmissionError(
    'CEL_PROGRAM',
    `policy ${policy.name} (${policy.source}): ${expression.source}: ${result.message}`,
  )
}

function byName<T>(
  items: readonly { name: string }[],
  value: (name: string) => T,
): Record<string, T> {
  const record: Record<string, T> = Object.create(null)
  for (const { name } of items) record[name] = value(name)
  return record
}

/** Lists all expressions of a policy, those of its exceptions included. */
export function everyExpression(policy: CompiledPolicy): CheckedExpression[] {
  return [
    ...policy.matchConditions.map((condition) => condition.expression),
    ...policy.matchImageReferences.flatMap((r) => ('expression' in r ? [r.expression] : [])),
    ...policy.images.map((image) => image.expression),
    ...policy.variables.map((variable) => variable.expression),
    ...policy.attestors.filter(isUnresolved).flatMap(({ expressions }) => {
      return expressions.map(({ expression }) => expression)
    }),
    ...policy.validations.flatMap((v) => [v.expression, v.messageExpression ?? []].flat()),
    ...(policy.mutations ?? []).map((mutation) => mutation.expression),
    ...policy.auditAnnotations.map((annotation) => annotation.valueExpression),
    ...policy.exceptions.flatMap((e) => e.matchConditions.map((condition) => condition.expression)),
  ]
}
