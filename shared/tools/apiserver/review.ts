import { getName, stringAt } from '../../json/fields.ts'
import type { JsonObject } from '../../json.ts'
import type { ServedResource } from './catalog.ts'
import type { ChainContext, RequestAttributes } from './context.ts'

/** The request with its objects in the version that a rule matched. */
export function convertRequest(
  matched: ServedResource,
  request: RequestAttributes,
  context: ChainContext,
): RequestAttributes {
  const { kind } = request.resource
  if (matched.kind === kind) return request
  const definition = kind.custom?.definition
  if (stringAt(definition, 'spec', 'conversion', 'strategy') === 'Webhook') {
    context.assume(`the conversion webhook of ${getName(definition)} changes only apiVersion`)
  }
  const convert = (object: JsonObject | null) =>
    object && context.cluster.catalog.convert(object, kind, matched.kind)
  return { ...request, object: convert(request.object), oldObject: convert(request.oldObject) }
}

/** An AdmissionRequest without its uid, in the order of the Go struct. The objects are not converted. */
export function reviewRequest(matched: ServedResource, request: RequestAttributes): JsonObject {
  const { resource, name, namespace, operation, object, oldObject, dryRun, options } = request
  const { subresource } = resource
  return {
    kind: { ...matched.kind.gvk },
    resource: { ...matched.gvr },
    ...(subresource && { subResource: subresource }),
    requestKind: { ...resource.kind.gvk },
    requestResource: { ...resource.gvr },
    ...(subresource && { requestSubResource: subresource }),
    ...(name && { name }),
    ...(namespace && { namespace }),
    operation,
    userInfo: request.user,
    object,
    oldObject,
    dryRun,
    options,
  }
}
