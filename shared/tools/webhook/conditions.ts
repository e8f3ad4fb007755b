import { findChains } from '../../cel/chains.ts'
import { compile } from '../../cel/compile/compile.ts'
import { ADMISSION_VARIABLES } from '../../cel/compile/declare/admission.ts'
import { createEnvironment, type Environment } from '../../cel/compile/environment.ts'
import { OLDEST_MINOR } from '../../cel/compile/profiles.ts'
import { walk } from '../../cel/tree.ts'
import type { CheckedExpression, RegexEngine } from '../../cel/types.ts'
import { MAX_MATCH_CONDITIONS } from '../../limits/webhook.ts'
import { mayTestTagOrDigest } from '../../policy/analysis/name-tests.ts'
import { mayConvert } from '../../policy/compile/versions.ts'
import { denies, failsOpen } from '../../policy/decide.ts'
import { hasNames } from '../../policy/match.ts'
import { isQualifiedName } from '../../policy/names.ts'
import type { CompiledCondition, CompiledPolicy } from '../../policy/types.ts'
import { remember } from '../../remember.ts'
import { autogenForms, mutatingForms } from './condition-forms.ts'
import { DIFFERENCES, type Difference } from './differences/find.ts'
import { findConditionDifferences } from './differences/match-conditions.ts'
import { neverFails } from './never-fails.ts'
import { findPlainOrValue } from './or-value.ts'
import type { AddedDigests } from './pinning-policies.ts'
import { checksImages, getForms, mutates, type PolicySource } from './sources.ts'
import type { WebhookCondition } from './types.ts'

/**
 * The API server's CEL environment for new match conditions. `minor` defaults to the oldest
 * supported version.
 */
export function webhookEnvironment(minor: number | undefined, regex: RegexEngine): Environment {
  return createEnvironment({
    profile: 'kubernetes',
    minor: minor ?? OLDEST_MINOR,
    isNew: true,
    variables: ADMISSION_VARIABLES,
    regex,
  })
}

/** The conditions of a policy that the API server evaluates before it calls. */
export interface Offloaded {
  /**
   * The policy has conditions and all of them compile in the API server. So it shares no webhook
   * with the policies that have none.
   */
  isFineGrained: boolean
  conditions: WebhookCondition[]
  /** Why conditions are evaluated by the function alone. */
  notes: string[]
}

/**
 * The match conditions to copy from a policy to its webhook. They are only a pre-filter: the
 * function evaluates all of them again, so omitting one only causes more calls. As in Kyverno, none
 * is copied if one fails to compile in the API server. One that reads `namespaceObject`, which
 * webhooks lack, is omitted on its own. `reserved` names the webhook's other conditions.
 */
export const selectConditions = remember(findOffloaded, (source, environment, reserved, added) => [
  environment,
  JSON.stringify([
    reserved,
    getForms(source).map(describeMatching),
    added?.extractors.map(({ expression }) => expression.source),
  ]),
])

/** All that the selection reads of a policy. The policies of many vendors agree in it. */
function describeMatching(policy: CompiledPolicy) {
  const { kind, namespace, autogen, failurePolicy, validationActions, matchConstraints } = policy
  const conditions = policy.matchConditions.map(({ name, expression }) => [name, expression.source])
  return [kind, namespace, autogen, failurePolicy, validationActions, matchConstraints, conditions]
}

function findOffloaded(
  source: PolicySource,
  environment: Environment,
  reserved: readonly string[],
  added: AddedDigests | undefined,
): Offloaded {
  const { base } = source
  const notes: string[] = []
  if (base.matchConditions.length === 0) return { isFineGrained: false, conditions: [], notes }
  const forms = [base, ...source.variants]
  const foreign = base.matchConditions.flatMap(({ name }, index) => {
    const error = forms
      .map((form) => getError(form, index, environment))
      .find((each) => each !== undefined)
    return error === undefined
      ? []
      : [`match condition ${JSON.stringify(name)} cannot be evaluated by the API server (${error})`]
  })
  if (foreign.length > 0) {
    notes.push(
      ...foreign.map(
        (text) =>
          `${text}: the function evaluates all conditions of the policy, so it is also called for requests that they exclude`,
      ),
    )
    return { isFineGrained: false, conditions: [], notes }
  }
  const conditions = selectOffloaded(
    base.matchConditions.map((_, index) => {
      return mutates(source) ? mutatingForms(source, index) : autogenForms(source, index)
    }),
    {
      base,
      environment,
      reserved,
      notes,
      reach: getReach(source),
      isLenient: !checksImages(source),
      // A MutatingPolicy sees the same name as the API server.
      added: mutates(source) ? undefined : added,
    },
  )
  return { isFineGrained: true, conditions, notes }
}

interface OffloadContext {
  base: CompiledPolicy
  environment: Environment
  reserved: readonly string[]
  notes: string[]
  reach: Reach
  /** The function lets `orValue` pass on a value that is not optional. */
  isLenient: boolean
  added: AddedDigests | undefined
}

/** How the requests that a webhook receives differ from those that its policy matches. */
interface Reach {
  /** The API server may convert the object to another version before sending it. */
  converts: boolean
  /**
   * The settings of a fail-closed policy that admit requests which the API server would reject if a
   * condition raised an error.
   */
  admitting: string | undefined
}

function getReach({ base, variants }: PolicySource): Reach {
  const { namespace, matchConstraints, failurePolicy } = base
  const { excludeResourceRules, resourceRules, namespaceSelector } = matchConstraints
  const parts: [string, boolean][] = [
    ['excludeResourceRules', excludeResourceRules.length > 0],
    ['resourceNames', resourceRules.some(hasNames)],
    ['namespaceSelector', namespace !== undefined && namespaceSelector !== undefined],
    ['validationActions without Deny', !denies(base)],
  ]
  const names = parts.flatMap(([name, isThere]) => (isThere ? [name] : []))
  const isOpen = failurePolicy === 'Ignore' || names.length === 0
  return {
    converts: mayConvert([base, ...variants]),
    admitting: isOpen ? undefined : names.join(' and '),
  }
}

/**
 * Selects the conditions to offload, each with all of its autogen forms or not at all. The Pod
 * forms come first, then those of each controller group.
 */
function selectOffloaded(
  all: readonly WebhookCondition[][],
  context: OffloadContext,
): WebhookCondition[] {
  const { base, notes } = context
  const taken = new Set(context.reserved)
  const candidates = base.matchConditions.map((condition, index): Candidate => {
    const forms = all[index] ?? []
    const stays =
      whyNotOffloaded(condition, forms, taken, context) ?? describeDifference(index, context)
    if (stays === undefined) for (const form of forms) taken.add(form.name)
    return { ...condition, forms, stays }
  })
  const isPartial = candidates.some(({ stays }) => stays !== undefined && stays !== NO_NAMESPACE)
  const chosen: WebhookCondition[][] = []
  for (const { name, expression, forms, ...each } of candidates) {
    const mayRefuse = isPartial && deniesErrors(base) && !neverFails(expression.ast)
    const stays = each.stays ?? (mayRefuse ? NOT_ALONE : undefined)
    if (stays === undefined) chosen.push(forms)
    else
      notes.push(
        `match condition ${JSON.stringify(name)} is evaluated by the function only: ${stays}`,
      )
  }
  const width = Math.max(0, ...chosen.map((forms) => forms.length))
  return Array.from({ length: width }, (_, at) => chosen.flatMap((forms) => forms[at] ?? [])).flat()
}

interface Candidate extends CompiledCondition {
  forms: WebhookCondition[]
  /** Why the function alone evaluates it. */
  stays: string | undefined
}

const NO_NAMESPACE =
  'it reads namespaceObject, which the API server does not provide to webhooks: if another condition fails, requests that this one excludes are denied too'

const NOT_ALONE =
  'if it failed, the API server would also deny requests that another condition, evaluated by the function, excludes'

function whyNotOffloaded(
  { name, expression }: CompiledCondition,
  forms: readonly WebhookCondition[],
  taken: ReadonlySet<string>,
  { environment, reach, isLenient, added }: OffloadContext,
): string | undefined {
  if (readsNamespaceObject(expression.source, environment)) return NO_NAMESPACE
  if (added && mayTestTagOrDigest(expression, [], added.extractors)) {
    return "it may test an image's tag or digest, and the API server would see the digest that mutate adds"
  }
  if (reach.converts && readsResource(expression)) {
    return 'it reads request.resource, which is the requested version in the API server, but the converted version in the function'
  }
  if (isLenient && findPlainOrValue(expression.ast)) {
    return 'it calls orValue on a value that may not be optional, which fails in the API server from Kubernetes 1.37 on'
  }
  if (reach.admitting !== undefined && !neverFails(expression.ast)) {
    return `if it failed, the API server would also deny requests admitted by ${reach.admitting}`
  }
  if (forms.some((form) => !isQualifiedName(form.name))) {
    return isQualifiedName(name)
      ? 'its name is too long with the controller prefix added'
      : 'the API server does not accept its name'
  }
  if (forms.some((form) => taken.has(form.name))) {
    return 'another condition of the webhook has the same name, with the controller prefix added'
  }
  return taken.size + forms.length > MAX_MATCH_CONDITIONS
    ? `a webhook has at most ${MAX_MATCH_CONDITIONS} conditions`
    : undefined
}

/** Says why the API server could skip or refuse a request that the function would not. */
function describeDifference(index: number, { base, isLenient }: OffloadContext) {
  // The copy of an `==` is rewritten. In the other two cases the function ends in an error, so no
  // version refuses a request that it admits.
  const harmless: Difference['kind'][] = [
    'equality',
    'nan',
    ...(isLenient ? [] : ['optional' as const]),
  ]
  const found = findConditionDifferences(base, index).find(({ kind }) => !harmless.includes(kind))
  if (found === undefined) return undefined
  const { does, effect, fix } = DIFFERENCES[found.kind]
  return `it ${does}, which ${effect}: ${fix}`
}

/**
 * True if the policy denies on a condition error, as the API server does. In both, a false
 * condition takes precedence over an error.
 */
export function deniesErrors(policy: CompiledPolicy): boolean {
  return !failsOpen(policy) && denies(policy)
}

/** The first compile error of a condition in the API server's environment, if any. */
function getError(
  form: CompiledPolicy,
  index: number,
  environment: Environment,
): string | undefined {
  const condition = form.matchConditions[index]
  if (condition === undefined) return undefined
  const compiled = compile(condition.expression.source, environment, { allowedTypes: ['bool'] })
  return compiled.ok ? undefined : compiled.issues[0]?.message
}

/** Inspects the syntax tree, so that the word inside a string literal does not match. */
function readsNamespaceObject(source: string, environment: Environment): boolean {
  const compiled = compile(source, environment)
  return !compiled.ok || mentions(compiled.checked, 'namespaceObject')
}

function readsResource({ ast }: CheckedExpression): boolean {
  return findChains(ast, 'request').some(
    ({ steps: [first] }) => (first?.key ?? 'resource') === 'resource',
  )
}

function mentions({ ast }: CheckedExpression, name: string): boolean {
  let found = false
  walk(ast, (node) => {
    if (node.k === 'ident' && (node.name === name || node.name === `.${name}`)) found = true
  })
  return found
}
