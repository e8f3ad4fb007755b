import type { Operation } from '../../../admission/types.ts'
import {
  fieldAt,
  getName,
  objectAt,
  stringAt,
  withFields,
  withMetadata,
} from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { getTypeMeta } from '../api-version.ts'
import type { ServedResource } from '../catalog.ts'
import type { ClusterState } from '../context.ts'
import { kubectlApplyPatch } from '../merge/three-way.ts'
import type { InputObject } from '../source.ts'
import { resourceText } from '../status.ts'
import type { ChainRequest } from '../types.ts'
import type { SimulationInput } from './options.ts'
import { type ManifestTarget, Unsendable } from './target.ts'
import { userNamed } from './user.ts'

type Content = Pick<ChainRequest, 'object' | 'locate' | 'patch' | 'stored' | 'options'>

/** The request that kubectl would send for a manifest. Throws `Unsendable` and `StatusError`. */
export function createRequest(
  manifest: InputObject,
  target: ManifestTarget,
  input: SimulationInput,
): ChainRequest {
  const { resource, namespace, name } = target
  const { user = userNamed(), dryRun, timeoutMs, isCollection } = input
  const { gvr, subresource, verbs } = resource
  const operation = input.operation ?? impliedOperation(target, input)
  const verb = isCollection ? 'deletecollection' : operation.toLowerCase()
  if (!verbs.includes(verb)) {
    const what = resourceText(gvr, subresource)
    throw new Unsendable('kind', `${what} does not support ${verb}, only ${verbs.join(', ')}`)
  }
  const needsName = !isCollection && (operation !== 'CREATE' || subresource !== '')
  // Without this check, a DELETE would be about the whole collection.
  if (needsName && name === '') throw new Unsendable('metadata', 'resource name may not be empty')
  return {
    operation,
    resource: gvr,
    ...(subresource && { subresource }),
    ...(namespace && { namespace }),
    ...(needsName && { name }),
    user,
    dryRun,
    timeoutMs,
    ...createContentView(operation, manifest, target, input),
  }
}

function impliedOperation({ resource, stored }: ManifestTarget, input: SimulationInput): Operation {
  if (input.isCollection) return 'DELETE'
  if (input.patch || input.isServerSide) return 'UPDATE'
  if (resource.subresource === '') return stored === undefined ? 'CREATE' : 'UPDATE'
  if (resource.verbs.includes('connect')) return 'CONNECT'
  return resource.verbs.includes('create') ? 'CREATE' : 'UPDATE'
}

function createContentView(
  operation: Operation,
  { object, locate }: InputObject,
  target: ManifestTarget,
  input: SimulationInput,
): Content {
  const { resource, name, stored = object } = target
  const { body, fieldValidation = 'Strict' } = input
  if (operation === 'DELETE') {
    const options = { propagationPolicy: 'Background', ...body }
    return input.isCollection ? { options } : { options, stored }
  }
  if (operation === 'CONNECT')
    return { stored, object: { ...getTypeMeta(resource.kind.gvk), ...body } }
  if (operation === 'CREATE' && resource.subresource !== '') {
    return {
      stored,
      object: { ...getTypeMeta(resource.kind.gvk), metadata: { name }, ...body },
      options: { fieldValidation },
    }
  }
  if (body !== undefined)
    throw new Unsendable('', `the body of this ${operation} is the object itself`)
  if (operation === 'CREATE') {
    // kubectl clears the version, so that the output of `kubectl get` can be created again.
    const isVersioned = stringAt(object, 'metadata', 'resourceVersion') !== ''
    const sent = isVersioned ? withMetadata(object, { resourceVersion: undefined }) : object
    return { object: sent, locate, options: { fieldManager: 'kubectl-create', fieldValidation } }
  }
  const { fieldManager, ...content } = getUpdate(object, target, input)
  return { ...content, locate, options: { fieldManager, fieldValidation } }
}

function getUpdate(
  object: JsonObject,
  target: ManifestTarget,
  { patch, isServerSide }: SimulationInput,
): Content & { fieldManager: string } {
  const { subresource, kind, verbs } = target.resource
  if (patch) return { patch, stored: target.stored ?? object, fieldManager: 'kubectl-patch' }
  if (isServerSide)
    return {
      patch: { type: 'apply', body: object },
      stored: target.stored,
      fieldManager: 'kubectl',
    }
  const stored = target.stored ?? assumedParent(object, subresource)
  if (subresource === 'scale') {
    const body = { spec: { replicas: getReplicas(object, target.parent) } }
    return { patch: { type: 'merge', body }, stored, fieldManager: 'kubectl' }
  }
  if (!verbs.includes('patch')) return { object, stored, fieldManager: 'kubectl-replace' }
  return {
    patch: kubectlApplyPatch(stored, object, kind),
    stored,
    fieldManager: 'kubectl-client-side-apply',
  }
}

/** The manifest without what only the subresource can write. */
function assumedParent(object: JsonObject, subresource: string): JsonObject {
  if (subresource === '')
    throw new Unsendable('', `an UPDATE needs the old version of ${getName(object)}`)
  if (subresource !== 'ephemeralcontainers') return withFields(object, { status: undefined })
  return {
    ...object,
    spec: withFields(objectAt(object, 'spec'), { ephemeralContainers: undefined }),
  }
}

function getReplicas(object: JsonObject, { kind }: ServedResource) {
  const path = stringAt(kind.custom?.version, 'subresources', 'scale', 'specReplicasPath')
  return fieldAt(object, ...(path || '.spec.replicas').slice(1).split('.')) ?? 1
}

/** The operation that admission sees: a server-side apply creates what is not stored. */
export function admittedAs({ operation, patch, stored, subresource }: ChainRequest) {
  return patch?.type === 'apply' && !stored && !subresource ? 'CREATE' : operation
}

/** `CREATE Pod shop/web`, with a `*` for what the API server will fill in. */
export function formatTitle(request: ChainRequest, { catalog }: ClusterState): string {
  const { resource, subresource, namespace, object } = request
  const name = request.name || getName(object) || `${stringAt(object, 'metadata', 'generateName')}*`
  const kind = catalog.resource(resource)?.kind.gvk.kind ?? resourceText(resource)
  return `${admittedAs(request)} ${kind}${subresource ? `/${subresource}` : ''} ${namespace ? `${namespace}/` : ''}${name}`
}
