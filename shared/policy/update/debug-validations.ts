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
        program: limit(program),
        messageProgram: messageProgram && limit(messageProgram),
      }
    })
    return { ...prepared, validations }
  })
}

function toPassing({ checked }: PlannedExpression): PlannedExpression {
  return { checked, evaluate: () => ({ kind: 'value', value: true, cost: 0 }) }
}

/** Returns the function that hides the other containers from an expression and from its variables. */
function createLimit({ variables }: PreparedPolicy, added: ReadonlySet<string>) {
  const known = new WeakMap<Activation, Activation>()
  const activate = (whole: Activation): Activation => {
    // The activation has the Pod as this expression may see it, and a debug request always has one.
    const own = { ...whole, object: keepContainers(whole.object as JsonObject, added) }
    return { ...own, variables: new Variables(variables, own) }
  }
  return (program: PlannedExpression): PlannedExpression => ({
    checked: program.checked,
    evaluate(whole, options) {
      const activation = known.get(whole) ?? activate(whole)
      known.set(whole, activation)
      return program.evaluate(activation, options)
    },
  })
}

/** An emptied list stays in the Pod, so that a test for it gives the same answer. */
function keepContainers(pod: JsonObject, added: ReadonlySet<string>): JsonObject {
  const spec = { ...objectAt(pod, 'spec') }
  for (const list of CONTAINER_LISTS)
    if (list in spec)
      spec[list] = listAt(spec, list).filter((each) => added.has(stringAt(each, 'name')))
  return { ...pod, spec }
}
