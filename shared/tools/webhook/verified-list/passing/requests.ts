import type { CompiledPolicy, ResourceRule } from '../../../../policy/types.ts'
import { matchesWorkload, PODS, type Workload } from '../../workloads.ts'
import { and, FALSE, isOneOf, not, or, TRUE } from './text.ts'

/** The resources that controllers have to write in order to replace a Pod. */
export const OWNED_WORKLOADS: readonly Workload[] = [
  PODS,
  { group: 'apps', resource: 'replicasets' },
  { group: 'batch', resource: 'jobs' },
]

/** An operation on one of those workloads. */
export interface Action {
  operation: string
  workload: Workload
}

const ACTIONS: readonly Action[] = OWNED_WORKLOADS.flatMap((workload) =>
  ['CREATE', 'UPDATE', 'DELETE'].map((operation) => ({ operation, workload })),
)

/** True if the condition could skip a request that these rules match. */
export function matchesOwnedWorkloads(rules: readonly ResourceRule[]): boolean {
  return ACTIONS.some(({ operation, workload }) => matchesWorkload(rules, workload, [operation]))
}

/** The condition binds `action` to this value. */
export const ACTION = "request.operation + ' ' + request.resource.resource"

export const IS_POD = "(request.resource.resource == 'pods')"

/** Lists the actions that the policy's rules match, if only for some `resourceNames`. */
export function listActions(form: CompiledPolicy): Action[] {
  return ACTIONS.filter((action) => matchNames(form, action) !== FALSE)
}

/** CEL that is true if the request is one of these actions, and the policy's rules match it. */
export function matchActions(form: CompiledPolicy, actions: readonly Action[]): string {
  const tests = [...new Set(actions.map((action) => matchNames(form, action)))]
  return or(
    ...tests.map((test) => {
      const texts = actions
        .filter((action) => matchNames(form, action) === test)
        .map(({ operation, workload }) => `${operation} ${workload.resource}`)
      return and(isOneOf('action', texts), test)
    }),
  )
}

/**
 * Returns CEL that is true if the policy's rules match this action and the object's name. A
 * validating webhook gets the name even if it comes from `generateName`.
 */
export function matchNames({ matchConstraints }: CompiledPolicy, action: Action): string {
  const match = (rules: readonly ResourceRule[]) =>
    or(
      ...rules
        .filter((rule) => matchesWorkload([rule], action.workload, [action.operation]))
        .map(({ resourceNames = [] }) =>
          resourceNames.length === 0 ? TRUE : isOneOf("request.?name.orValue('')", resourceNames),
        ),
    )
  return and(
    match(matchConstraints.resourceRules),
    not(match(matchConstraints.excludeResourceRules)),
  )
}
