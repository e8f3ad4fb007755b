import type { Faulted } from '../cel/fault.ts'
import type { Activation } from '../cel/run/frame.ts'
import type { Budget } from '../cel/types.ts'
import { getPodTemplate } from '../image/extract.ts'
import { objectAt } from '../json/fields.ts'
import { getOwn, isJsonObject, type JsonObject, type JsonValue } from '../json.ts'
import { CEL_MATCH_CONDITIONS_COST } from '../limits/cel.ts'
import { holdsForOtherName } from './generated-name.ts'
import { matchesPodCreation } from './match.ts'
import type { RequestView } from './request-view.ts'
import type { CompiledPolicy, PlannedExpression } from './types.ts'
import { createEvaluator, type Scope } from './written-names.ts'

export interface PreparedCondition {
  name: string
  program: PlannedExpression
}

/** Whether an exception's conditions hold, or their error. */
export type ExceptionMatch = boolean | ConditionError

export interface ConditionError extends Faulted {
  error: string
}

type Policy = Pick<CompiledPolicy, 'autogen' | 'matchConstraints'>

/**
 * True if a policy for Pods is asked about a workload, or about a subresource that is no
 * Pod. An exception that was written for its Pods may not find its fields there.
 */
export function isAskedBesidePods(policy: Policy, { request }: RequestView): boolean {
  if (policy.autogen !== undefined) return true
  if (request.kind.kind === 'Pod' || !matchesPodCreation(policy.matchConstraints)) return false
  return Boolean(request.subResource) || getPodTemplate(request) !== undefined
}

/** Evaluates the conditions of an exception. Under a stand-in name, they must hold for the others too. */
export function matchException(
  conditions: readonly PreparedCondition[],
  policy: Policy,
  view: RequestView,
): ExceptionMatch {
  const match = matchObject(conditions, policy, view)
  if (match !== true) return match
  const isUnmet = (renamed: RequestView) => matchObject(conditions, policy, renamed) !== true
  return !conditions.some(({ program }) => holdsForOtherName(view, program, isUnmet))
}

/**
 * Kyverno shows the conditions the workload alone, so that an exception which
 * was written for Pods fails on every Deployment. Here it also applies to a workload if it holds for
 * the Pod template. That lets nothing more run, because the Pods are evaluated when they are created.
 */
function matchObject(
  conditions: readonly PreparedCondition[],
  policy: Policy,
  view: RequestView,
): ExceptionMatch {
  const hasTemplate = getPodTemplate(view.request) !== undefined
  if (!hasTemplate || policy.autogen === undefined) {
    // A policy that lists workloads itself keeps the answer that Kyverno gives, where it gives one.
    const written = evaluateConditions(conditions, view, (seen) => seen.activation)
    if (typeof written === 'boolean' || !hasTemplate || !isAskedBesidePods(policy, view))
      return written
  }
  const own = evaluateConditions(
    conditions,
    view,
    (seen) => getTemplateActivations(seen).asWorkload,
  )
  if (own === true) return own
  const ofPods = evaluateConditions(conditions, view, (seen) => getTemplateActivations(seen).asPod)
  return typeof ofPods === 'boolean' ? ofPods : own
}

/** Any `false` decides, even after an error, as for a policy's conditions. */
function evaluateConditions(
  conditions: readonly PreparedCondition[],
  view: RequestView,
  activate: Scope['activate'],
): ExceptionMatch {
  const evaluate = createEvaluator(view, { activate })
  const budget: Budget = { limit: CEL_MATCH_CONDITIONS_COST, spent: 0 }
  let first: ConditionError | undefined
  for (const { name, program } of conditions) {
    const result = evaluate(program, { budget })
    if (result.kind === 'error')
      first ??= { error: `match condition ${name}: ${result.message}`, fault: result.fault }
    else if (result.value !== true) return false
  }
  return first ?? true
}

/** Making these takes longer than evaluating a condition, so all exceptions of a request share them. */
const templateActivations = new WeakMap<RequestView, Record<'asWorkload' | 'asPod', Activation>>()

function getTemplateActivations(view: RequestView) {
  const activations = templateActivations.get(view) ?? {
    asWorkload: withTemplate(view, (metadata) => metadata),
    asPod: withTemplate(view, toPodMetadata),
  }
  templateActivations.set(view, activations)
  return activations
}

/** The variables of a workload's request, in which `spec` also has the fields of the Pod template. */
function withTemplate(
  { request, activation }: RequestView,
  getMetadata: (own: JsonObject, ofTemplate: JsonObject) => JsonObject,
): Activation {
  const convert = (variable: unknown): JsonValue => {
    // The cast holds: `object` and `oldObject` are the review's JSON.
    const workload = variable as JsonValue
    if (!isJsonObject(workload)) return null
    const template = getPodTemplate(request, workload)
    return overlay(workload, {
      spec: overlay(objectAt(template, 'spec'), objectAt(workload, 'spec')),
      metadata: getMetadata(objectAt(workload, 'metadata'), objectAt(template, 'metadata')),
    })
  }
  const objects = {
    get object() {
      return convert(activation.object)
    },
    get oldObject() {
      return convert(activation.oldObject)
    },
  }
  return overlay(activation, objects, { request: overlay(Object(activation.request), objects) })
}

/** The name stays the workload's, which is how Kyverno's exceptions select one. */
function toPodMetadata(own: JsonObject, ofTemplate: JsonObject): JsonObject {
  return overlay(own, {
    labels: objectAt(ofTemplate, 'labels'),
    annotations: objectAt(ofTemplate, 'annotations'),
    get generateName() {
      return `${getOwn(own, 'name') ?? ''}-`
    },
  })
}

/**
 * Like a spread, but a member is read only when an expression asks for it. A scan notes each read of
 * a value that it does not know.
 */
function overlay<T extends object>(base: T, ...layers: readonly T[]): T {
  const merged = Object.create(null)
  for (const layer of [base, ...layers]) {
    for (const key of Object.keys(layer)) {
      const get = () => Reflect.get(layer, key)
      Object.defineProperty(merged, key, { get, enumerable: true, configurable: true })
    }
  }
  return merged
}
