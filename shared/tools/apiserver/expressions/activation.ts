import { Authorizer, ResourceCheck } from '../../../cel/library/authorizer.ts'
import type { Activation } from '../../../cel/run/frame.ts'
import type { JsonObject } from '../../../json.ts'
import type { ServedResource } from '../catalog.ts'
import type { RequestAttributes } from '../context.ts'
import { reviewRequest } from '../review.ts'

export interface ExpressionInput {
  matched: ServedResource
  /** With its objects in the version of `matched`. */
  request: RequestAttributes
  params: JsonObject | null
  /** Called only if an expression reads `namespaceObject`, as the answer may be an assumption. */
  namespace: () => JsonObject | null
}

/** The names that an expression reads. Those that few expressions need are made on first use. */
export function createActivation(input: ExpressionInput, hasAuthorizer: boolean): Activation {
  const { matched, request, params, namespace } = input
  return {
    object: request.object,
    oldObject: request.oldObject,
    params,
    // A copy that only replaces a member is several times faster than one that adds it.
    variables: undefined,
    namespaceObject: namespace,
    request: () => ({ uid: '', ...reviewRequest(matched, request), object: null, oldObject: null }),
    authorizer: hasAuthorizer ? () => getAuthorizer(request) : undefined,
    'authorizer.requestResource': hasAuthorizer ? () => getRequestResource(request) : undefined,
  }
}

function getAuthorizer({ user }: RequestAttributes): Authorizer {
  return new Authorizer({ name: user.username ?? '', groups: user.groups ?? [] })
}

function getRequestResource(request: RequestAttributes): ResourceCheck {
  const { namespace, name } = request
  const { gvr, subresource } = request.resource
  const attributes = { group: gvr.group, resource: gvr.resource, subresource, namespace, name }
  return new ResourceCheck(getAuthorizer(request).user, attributes)
}
