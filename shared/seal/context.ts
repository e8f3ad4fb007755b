import type { AdmissionRequest } from '../admission/types.ts'
import { stringAt } from '../json/fields.ts'
import type { SealContext } from './types.ts'

/**
 * What a seal is bound to: the same in both phases of one API request, and different for any other
 * cluster, resource, namespace, operation or name. No uid can be part of it: each webhook call has
 * its own, and the object gets one between the phases.
 *
 * @param cluster from the authenticated route, never from the body
 */
export function sealContext(request: AdmissionRequest, cluster: string): SealContext {
  const { group, version, resource } = request.requestResource ?? request.resource
  const subResource = request.requestSubResource ?? request.subResource
  return {
    cluster,
    resource: [group, version, resource, ...(subResource === undefined ? [] : [subResource])].join(
      '/',
    ),
    namespace: request.namespace ?? '',
    operation: request.operation,
    name: sealedName(request),
  }
}

/** A generated name appears only between the phases, so the seal is bound to `generateName`. */
function sealedName({ operation, object, name }: AdmissionRequest): SealContext['name'] {
  const generateName = stringAt(object, 'metadata', 'generateName')
  if (operation === 'CREATE' && generateName !== '') return ['g', generateName]
  return ['n', name ?? '']
}
