import type { AdmissionRequest } from '../../admission/types.ts'
import { NAMESPACE_NEED, type PreparedPolicy } from '../../policy/prepare.ts'
import type { RequestView } from '../../policy/request-view.ts'
import { matchesNamespace, namespaceOf } from '../../policy/selector.ts'
import { mayApplyIn } from '../../policy/types.ts'
import type { Resolver } from './resolver.ts'

/**
 * Reads the request's namespace from the cluster if a policy needs it at this stage. Never throws:
 * a failed lookup is stored in its place and reported by whatever reads it.
 */
export async function learnNamespace(
  policies: readonly PreparedPolicy[],
  view: RequestView,
  resolver: Resolver,
  when: 'match' | 'evaluation',
): Promise<void> {
  const { request, namespace } = view
  if (namespace.state.status !== 'unasked') return
  if (!policies.some((prepared) => needs(prepared, request, when))) return
  namespace.state = await resolver.namespace(request.namespace ?? '')
}

function needs(
  { policy, readsNamespace }: PreparedPolicy,
  request: AdmissionRequest,
  when: 'match' | 'evaluation',
): boolean {
  if (readsNamespace === when) return true
  if (when !== 'match') return false
  const namespace = namespaceOf(request)
  return (
    matchesNamespace(policy.matchConstraints.namespaceSelector, request) === undefined ||
    policy.exceptions.some(
      (each) =>
        each.onlyIn !== undefined &&
        mayApplyIn(each, namespace) &&
        each.matchConditions.some(({ expression }) => expression.needs.includes(NAMESPACE_NEED)),
    )
  )
}
