import type { AdmissionRequest } from '../../admission/types.ts'
import { CONTAINER_LISTS } from '../../admission/workloads.ts'
import type { Activation, EvaluateOptions } from '../../cel/run/frame.ts'
import { Variables } from '../../cel/run/variables.ts'
import { listAt, objectAt, stringAt } from '../../json/fields.ts'
import type { JsonObject, JsonValue } from '../../json.ts'
import { loadRuntime, type PreparedPolicy, planned, planOptions } from '../prepare.ts'
import type { DebugPart, PlannedExpression } from '../types.ts'
import { findAddedContainers } from './debug.ts'

/** The fields of a Pod's `securityContext` that hold for each container without a value of its own. */
export const INHERITED = [
  'appArmorProfile',
  'runAsGroup',
  'runAsNonRoot',
  'runAsUser',
  'seLinuxOptions',
  'seccompProfile',
  'windowsOptions',
]

type Result = ReturnType<PlannedExpression['evaluate']>

interface PlannedPart extends DebugPart {
  program: PlannedExpression
}

/**
 * Limits the validations of ValidatingPolicies to the containers that `kubectl debug` adds, as the
 * loader has marked them. Match conditions and exceptions still see the whole Pod: one that asks
 * something of all containers would hold for a Pod without any.
 */
export async function limitValidations(
  policies: readonly PreparedPolicy[],
  request: AdmissionRequest,
): Promise<readonly PreparedPolicy[]> {
  const added = findAddedContainers(request)
  return added.size === 0 ? policies : Promise.all(policies.map((each) => limit(each, added)))
}

async function limit(prepared: PreparedPolicy, added: Names): Promise<PreparedPolicy> {
  const { policy, withholdSecrets } = prepared
  if (policy.validations.every(({ onDebug }) => onDebug === undefined)) return prepared
  const planning = planOptions(await loadRuntime(policy))
  const listPods = createPodLister(prepared, added)
  // A validation without parts keeps its place, since messages name validations by their position.
  const validations = prepared.validations.map((validation, index): typeof validation => {
    const { program: written, messageProgram } = validation
    const parts = policy.validations[index]?.onDebug?.map(({ ast, sees }) => {
      const own = ast && withholdSecrets(planned(policy, { ...written.checked, ast }, planning))
      return { sees, program: own ?? written }
    })
    if (parts === undefined) return validation
    const decide = (whole: Activation, options?: EvaluateOptions): [Result, Activation] => {
      for (const part of parts)
        for (const pod of listPods(part, whole, options)) {
          const result = part.program.evaluate(pod, options)
          if (holds(result)) continue
          // Another part may guard this one or be false, and `failurePolicy: Ignore` admits on an error.
          const isOpen = result.kind === 'error' && result.code !== 'pending'
          return isOpen && part.program !== written
            ? [written.evaluate(whole, options), whole]
            : [result, pod]
        }
      return [{ kind: 'value', value: true, cost: 0 }, whole]
    }
    return {
      ...validation,
      program: {
        checked: written.checked,
        evaluate: (whole, options) => decide(whole, options)[0],
      },
      messageProgram: messageProgram && {
        checked: messageProgram.checked,
        evaluate: (whole, options) => messageProgram.evaluate(decide(whole, options)[1], options),
      },
    }
  })
  return { ...prepared, validations }
}

function holds(result: Result): boolean {
  return result.kind === 'value' && result.value === true
}

type Names = ReadonlySet<string>

/** Returns the function that lists the forms of the Pod for which a part has to hold. */
function createPodLister(prepared: PreparedPolicy, added: Names) {
  const known = new WeakMap<Activation, Pods>()
  return ({ sees, program }: PlannedPart, whole: Activation, options?: EvaluateOptions) => {
    if (sees === 'pod') return [whole]
    const pods = known.get(whole) ?? createPods(whole, prepared, added)
    known.set(whole, pods)
    if (sees === 'beside') return [pods.beside]
    // No host is passed, because an outage of the registry of the Pod's images must not stop debugging.
    const isClean = pods.undebugged.some((each) =>
      holds(program.evaluate(each, options?.budget && { budget: options.budget })),
    )
    if (sees === 'inherited') return isClean ? [] : pods.inheriting
    // The Pod's own containers may be the reason why none can be added, as in "it has no vault, or
    // it has no debug container". So they are hidden only if they may fail by themselves.
    return [isClean ? pods.beside : pods.alone]
  }
}

/** The forms of a Pod that a validation may see. None has an earlier debug container. */
interface Pods {
  /** Without the added containers. A validation may need their list to be absent, or to be there. */
  undebugged: Activation[]
  /** With the added containers and the Pod's own. */
  beside: Activation
  /** With only the added containers. */
  alone: Activation
  /** One for each added container, with the `securityContext` that holds for it as the Pod's. */
  inheriting: Activation[]
}

function createPods(whole: Activation, { variables }: PreparedPolicy, added: Names): Pods {
  // The activation has the Pod as this expression may see it, and a debug request always has one.
  const pod = whole.object as JsonObject
  const withSpec = (spec: JsonObject): Activation => {
    const own = { ...whole, object: { ...pod, spec } }
    return { ...own, variables: new Variables(variables, own) }
  }
  const { ephemeralContainers: _, ...created } = objectAt(pod, 'spec')
  const alone = keepContainers(objectAt(pod, 'spec'), added)
  const ephemeralContainers = listAt(alone, 'ephemeralContainers')
  return {
    undebugged: [created, { ...created, ephemeralContainers: [] }].map(withSpec),
    beside: withSpec({ ...created, ephemeralContainers }),
    alone: withSpec(alone),
    inheriting: ephemeralContainers.map((each) =>
      withSpec({ ...created, securityContext: inherit(created, each) }),
    ),
  }
}

/** An emptied list stays in the Pod, so that a test for it gives the same answer. */
function keepContainers(whole: JsonObject, added: Names): JsonObject {
  const spec = { ...whole }
  for (const list of CONTAINER_LISTS)
    if (list in spec)
      spec[list] = listAt(spec, list).filter((each) => added.has(stringAt(each, 'name')))
  return spec
}

function inherit(spec: JsonObject, container: JsonValue): JsonObject {
  const context = { ...objectAt(spec, 'securityContext') }
  const own = objectAt(container, 'securityContext')
  for (const [field, value] of Object.entries(own))
    if (INHERITED.includes(field))
      // The kubelet merges the options for Windows one by one, and replaces every other field whole.
      context[field] =
        field === 'windowsOptions'
          ? { ...objectAt(context, field), ...objectAt(own, field) }
          : value
  return context
}
