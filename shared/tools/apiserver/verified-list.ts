import type { Operation } from '../../admission/types.ts'
import { objectsAt } from '../../json/fields.ts'
import type { ChainContext } from './context.ts'
import type { StepReport } from './trace.ts'

// The match conditions of Countersign's webhooks may ask RBAC whether a Pod is on the verified
// list. The model evaluates that like any other authorization check, and only words its explanation
// differently.

/** The ClusterRole that lists verified Pods. */
export const VERIFIED_ROLE = 'countersign-verified'
/** The ClusterRoleBinding that gives it to `VERIFIED_ACCOUNT`. Deleting it revokes every entry. */
export const VERIFIED_BINDING = 'countersign-verified'
/** The API group of the role's rules. Their resource is the hash of a list. */
export const VERIFIED_GROUP = 'verified.countersign.dev'
/** The name of the match condition that skips listed Pods. */
export const NOT_LISTED = 'countersign.dev/not-listed'

/** The name of the match condition that skips owned objects which pass the ValidatingPolicies. */
export const NOT_PASSING = 'countersign.dev/not-passing'

/** The name of the match condition that selects the Pods of a pinning webhook's twin. */
export const FOR_TWIN = 'countersign.dev/for-twin'

/** The name of the match condition that leaves the Pods of the digest map to a twin. */
export const NOT_MARKED = 'countersign.dev/not-marked'

/**
 * A term of `NOT_LISTED` and `NOT_PASSING`. It mentions `managedFields` only to ignore them, so it does not
 * count as reading them.
 */
export const MAY_DIFFER = "k in ['finalizers', 'managedFields']"

/**
 * CEL for the time of a creation in a mutating webhook, where the object has no timestamp yet. The
 * API server has by then recorded when the request set its fields.
 */
export const FIELDS_TIME =
  "[object.metadata.?managedFields.orValue([])].map(f, size(f) == 0 ? 'unknown' : string(f[size(f) - 1].?time.orValue('unknown')))[0]"

/** True for a generated or stored webhook that leaves marked Pods to its twin. */
export function hasNotMarked({ matchConditions }: { matchConditions?: unknown }): boolean {
  return (
    Array.isArray(matchConditions) &&
    objectsAt(matchConditions).some(({ name }) => name === NOT_MARKED)
  )
}

/** Explains why a webhook is skipped when the named match condition is false. */
export function describeSkip(
  condition: string,
  operation: Operation,
): Pick<StepReport, 'reason' | 'mismatch'> {
  if (condition === NOT_PASSING) {
    const reason = `a controller owns the object, it passes the webhook's policies, and ClusterRole ${VERIFIED_ROLE} lists those policies as current`
    return { reason, mismatch: { kind: 'listed' } }
  }
  if (condition === FOR_TWIN)
    return {
      reason:
        "this twin gets only a controller's Pod that waits for the digest map, or still has an exempt tag",
    }
  if (condition === NOT_MARKED)
    return {
      reason:
        "the digest map has marked this Pod, so it goes to the webhook's twin, which fails open",
    }
  if (condition !== NOT_LISTED) return { reason: `match condition ${condition} is false` }
  return describeListed(operation)
}

/** Says why `NOT_LISTED` is false. */
export function describeListed(operation: Operation): Pick<StepReport, 'reason' | 'mismatch'> {
  if (operation !== 'CREATE')
    return { reason: "the update only removes finalizers from a controller's Pod" }
  const reason = `ClusterRole ${VERIFIED_ROLE} lists this Pod's images as verified`
  return { reason, mismatch: { kind: 'listed' } }
}

/**
 * Records the assumption that no Pod is on the verified list, after an authorization check was not
 * allowed. Nothing is assumed if the input has the list's role and binding, since no other role is
 * meant to allow that check.
 */
export function assumeUnlisted(context: ChainContext): void {
  const has = (resource: string, name: string) =>
    context.cluster.get({ group: 'rbac.authorization.k8s.io', resource }, '', name) !== undefined
  if (has('clusterroles', VERIFIED_ROLE) && has('clusterrolebindings', VERIFIED_BINDING)) return
  context.assume(
    `no Pod is listed as verified; give the output of \`kubectl get clusterrole/${VERIFIED_ROLE} clusterrolebinding/${VERIFIED_BINDING} -o yaml\``,
  )
}
