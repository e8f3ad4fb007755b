import { getName, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import type { ServedResource } from '../catalog.ts'
import type { RequestAttributes } from '../context.ts'
import { resourceText, StatusError } from '../status.ts'
import type { ChainRequest } from '../types.ts'
import type { RequestRun } from './run.ts'
import type { ChainStages } from './stages.ts'

export interface RoutedRequest {
  request: ChainRequest
  resource: ServedResource
  /** The resource that holds the stored object: `resource` itself unless that is a subresource. */
  parent: ServedResource
  /** Empty for cluster-scoped objects, Namespaces included. */
  namespace: string
  name: string
  stages: ChainStages
  run: RequestRun
}

/** Throws the 404 or 405 of a request that the API server does not serve. */
export function route(request: ChainRequest, stages: ChainStages, run: RequestRun): RoutedRequest {
  const { catalog } = run.cluster
  const parent = catalog.resource(request.resource)
  const resource = catalog.resource(request.resource, request.subresource ?? '')
  if (parent === undefined || resource === undefined) {
    const message = 'the server could not find the requested resource'
    throw new StatusError({ code: 404, reason: 'NotFound', message })
  }
  const { object, stored, patch, operation } = request
  const written = object ?? (patch?.type === 'apply' ? patch.body : undefined)
  const name = request.name || getName(written) || getName(stored)
  const isCollection = operation === 'DELETE' && name === ''
  if (!resource.verbs.includes(isCollection ? 'deletecollection' : operation.toLowerCase())) {
    const message = 'the server does not allow this method on the requested resource'
    throw new StatusError({ code: 405, reason: 'MethodNotAllowed', message })
  }
  const named = [written, stored].map((each) => stringAt(each, 'metadata', 'namespace'))
  const namespace = resource.isNamespaced
    ? request.namespace || named.find(Boolean) || 'default'
    : ''
  return { request, resource, parent, namespace, name, stages, run }
}

/** The request as admission sees it. */
export function toAttributes(
  { request, resource, namespace, name }: RoutedRequest,
  operation: RequestAttributes['operation'],
  object: JsonObject | null,
  oldObject: JsonObject | null,
): RequestAttributes {
  return {
    operation,
    resource,
    namespace: resourceText(resource.gvr) === 'namespaces' ? name : namespace,
    name,
    user: request.user,
    dryRun: operation !== 'CONNECT' && request.dryRun === true,
    object,
    oldObject,
    options: operation === 'CONNECT' ? null : getOptions(request, operation),
  }
}

const WRITE_OPTIONS = ['fieldManager', 'fieldValidation']
const OPTIONS = {
  CREATE: { kind: 'CreateOptions', members: WRITE_OPTIONS },
  UPDATE: { kind: 'UpdateOptions', members: WRITE_OPTIONS },
  DELETE: {
    kind: 'DeleteOptions',
    members: ['gracePeriodSeconds', 'preconditions', 'orphanDependents', 'propagationPolicy'],
  },
}

function getOptions({ options = {}, dryRun }: ChainRequest, operation: keyof typeof OPTIONS) {
  const { kind, members } = OPTIONS[operation]
  return {
    kind,
    apiVersion: 'meta.k8s.io/v1',
    ...(dryRun && { dryRun: ['All'] }),
    ...Object.fromEntries(Object.entries(options).filter(([key]) => members.includes(key))),
  }
}
