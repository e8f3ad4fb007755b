import { stringAt } from '../../../../json/fields.ts'
import { type AdmissionPlugin, forbiddenRequest, type RequestAttributes } from '../../context.ts'
import { NAMESPACES } from '../../match.ts'
import { notFound, StatusError } from '../../status.ts'
import { getTarget } from './requests.ts'

const IMMORTAL = ['default', 'kube-system', 'kube-public']

/** Changes nothing, but refuses in the mutating phase: before any webhook is called. */
export const NAMESPACE_LIFECYCLE: AdmissionPlugin = {
  name: 'NamespaceLifecycle',
  mutate(request, context) {
    const { operation, namespace: name } = request
    const target = getTarget(request)
    if (operation === 'DELETE' && target === 'namespaces' && IMMORTAL.includes(request.name)) {
      throw forbiddenRequest(request, 'this namespace may not be deleted')
    }
    if (!request.resource.isNamespaced || operation === 'DELETE' || operation === 'CONNECT')
      return undefined
    // An access review must not reveal whether a namespace exists.
    if (target === 'localsubjectaccessreviews.authorization.k8s.io') return undefined
    if (context.cluster.isComplete && !context.namespace(name)) throw notFound(NAMESPACES, name)
    const namespace = context.cluster.get(NAMESPACES, '', name)
    const isTerminating = stringAt(namespace, 'status', 'phase') === 'Terminating'
    if (operation === 'CREATE' && isTerminating) throw terminating(request)
    return undefined
  },
}

function terminating(request: RequestAttributes): StatusError {
  const { namespace } = request
  const { status } = forbiddenRequest(
    request,
    `unable to create new content in namespace ${namespace} because it is being terminated`,
  )
  const cause = {
    reason: 'NamespaceTerminating',
    message: `namespace ${namespace} is being terminated`,
    field: 'metadata.namespace',
  }
  return new StatusError({ ...status, details: { ...status.details, causes: [cause] } })
}
