import type { AdmissionRequest } from '../../admission/types.ts'
import { CONTAINER_LISTS } from '../../admission/workloads.ts'
import type { Activation } from '../../cel/run/frame.ts'
import { Variables } from '../../cel/run/variables.ts'
import { listAt, objectAt, stringAt } from '../../json/fields.ts'
import type { JsonObject } from '../../json.ts'
import type { PreparedPolicy } from '../prepare.ts'
import type { PlannedExpression } from '../types.ts'
import { findAddedContainers } from './debug.ts'

/**
 * Limits the validations of ValidatingPolicies to the containers that `kubectl debug` adds, as the
 * loader has marked them. Match conditions and exceptions still see the whole Pod: one that asks
 * something of all containers would hold for a Pod without any.
 */
export function limitValidations(
  policies: readonly PreparedPolicy[],
  request: AdmissionRequest,
): readonly PreparedPolicy[] {
  const added = findAddedContainers(request)
  if (added.size === 0) return policies
  return policies.map((prepared) => {
    const limit = createLimit(prepared, added)
    // A skipped validation keeps its place, since messages name validations by their position.
    const validations = prepared.validations.map((each, index) => {
      const { program, messageProgram } = each
      const onDebug = prepared.policy.validations[index]?.onDebug
      if (onDebug === 'skipped') return { ...each, program: toPassing(program) }
      if (onDebug !== 'alone') return each
      return {
        ...each,
        program: limit(program, program),
        messageProgram: messageProgram && limit(program, messageProgram),
      }
    })
    return { ...prepared, validations }
  })
}

function toPassing({ checked }: PlannedExpression): PlannedExpression {
  return { checked, evaluate: () => ({ kind: 'value', value: true, cost: 0 }) }
}

/** Returns the function that gives the expressions of a validation, and their variables, a smaller Pod. */
function createLimit({ variables }: PreparedPolicy, added: ReadonlySet<string>) {
  const known = new WeakMap<Activation, Pods>()
  const activate = (whole: Activation): Pods => {
    // The activation has the Pod as this expression may see it, and a debug request always has one.
    const pod = whole.object as JsonObject
    const withSpec = (spec: JsonObject): Activation => {
      const own = { ...whole, object: { ...pod, spec } }
      return { ...own, variables: new Variables(variables, own) }
    }
    const { ephemeralContainers: _, ...created } = objectAt(pod, 'spec')
    const alone = keepContainers(objectAt(pod, 'spec'), added)
    return {
      undebugged: [created, { ...created, ephemeralContainers: [] }].map(withSpec),
      beside: withSpec({ ...created, ephemeralContainers: listAt(alone, 'ephemeralContainers') }),
      alone: withSpec(alone),
    }
  }
  return (validation: PlannedExpression, program: PlannedExpression): PlannedExpression => ({
    checked: program.checked,
    evaluate(whole, options) {
      const pods = known.get(whole) ?? activate(whole)
      known.set(whole, pods)
      // The Pod's own containers may be the reason why none can be added, as in "it has no vault, or
      // it has no debug container". So they are hidden only if they may fail by themselves. No host
      // is passed, because an outage of their registry must not stop debugging.
      const isClean = pods.undebugged.some((each) => {
        const result = validation.evaluate(each, options?.budget && { budget: options.budget })
        return result.kind === 'value' && result.value === true
      })
      return program.evaluate(isClean ? pods.beside : pods.alone, options)
    },
  })
}

/** The forms of a Pod that a validation may see. None has an earlier debug container. */
interface Pods {
  /** Without the added containers. A validation may need their list to be absent, or to be there. */
  undebugged: Activation[]
  /** With the added containers and the Pod's own. */
  beside: Activation
  /** With only the added containers. */
  alone: Activation
}

/** An emptied list stays in the Pod, so that a test for it gives the same answer. */
function keepContainers(whole: JsonObject, added: ReadonlySet<string>): JsonObject {
  const spec = { ...whole }
  for (const list of CONTAINER_LISTS)
    if (list in spec)
      spec[list] = listAt(spec, list).filter((each) => added.has(stringAt(each, 'name')))
  return spec
}
