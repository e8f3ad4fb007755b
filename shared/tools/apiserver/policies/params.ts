import { objectAt, stringAt } from '../../../json/fields.ts'
import { type JsonObject, stringifyJson } from '../../../json.ts'
import { labelsIn, matchesLabels } from '../../../policy/selector.ts'
import type { ServedResource } from '../catalog.ts'
import type { ChainContext, ClusterState } from '../context.ts'
import { NAMESPACES } from '../match.ts'
import { resourceText } from '../status.ts'

export interface ParamKind {
  /** `example.com/v1, Kind=Limits`, as the API server prints it. */
  text: string
  /** Undefined if the cluster does not serve the kind. */
  resource: ServedResource | undefined
}

type ParamLookup =
  | { status: 'found'; params: readonly JsonObject[] }
  /** `sought` says what was looked for, and where. */
  | { status: 'missing'; sought: string }
  | { status: 'misplaced'; error: string }

export function getParamKind(paramKind: JsonObject, { catalog }: ClusterState): ParamKind {
  const apiVersion = stringAt(paramKind, 'apiVersion')
  const kind = stringAt(paramKind, 'kind')
  return {
    text: `${apiVersion.includes('/') ? '' : '/'}${apiVersion}, Kind=${kind}`,
    resource: catalog.resourceOf(apiVersion, kind),
  }
}

/** The objects that a `paramRef` selects. One without a namespace looks in that of the request. */
export function findParams(
  resource: ServedResource,
  paramRef: JsonObject,
  requestNamespace: string,
  context: ChainContext,
): ParamLookup {
  const { cluster } = context
  const namespace =
    stringAt(paramRef, 'namespace') || (resource.isNamespaced ? requestNamespace : '')
  const error = scopeError(resource, namespace)
  if (error !== undefined) return { status: 'misplaced', error }
  const name = stringAt(paramRef, 'name')
  const selector = objectAt(paramRef, 'selector')
  const found = name
    ? [named(resource, namespace, name, context)].filter((each) => each !== undefined)
    : cluster
        .list(resource.gvr, namespace)
        .filter((each) => matchesLabels(selector, labelsIn(each)))
  if (found.length > 0) {
    return { status: 'found', params: found.map((each) => getInVersion(resource, each, cluster)) }
  }
  const which = name ? `"${name}"` : `that matches ${stringifyJson(selector)}`
  const sought = `${resource.kind.gvk.kind} ${which}${namespace && ` in namespace ${namespace}`}`
  if (!cluster.isComplete)
    context.assume(`there is no ${sought}; add it to the input if the cluster has one`)
  return { status: 'missing', sought }
}

/** Some namespaces exist without having been given. */
function named({ gvr }: ServedResource, namespace: string, name: string, context: ChainContext) {
  const isNamespace = resourceText(gvr) === NAMESPACES.resource
  return isNamespace ? context.namespace(name) : context.cluster.get(gvr, namespace, name)
}

function scopeError({ isNamespaced }: ServedResource, namespace: string): string | undefined {
  if (isNamespaced === (namespace !== '')) return undefined
  return isNamespaced
    ? 'cannot use namespaced paramRef in policy binding that matches cluster-scoped resources'
    : 'paramRef.namespace must not be provided for a cluster-scoped `paramKind`'
}

function getInVersion(
  { kind }: ServedResource,
  param: JsonObject,
  { catalog }: ClusterState,
): JsonObject {
  const given = catalog.resourceOf(stringAt(param, 'apiVersion'), stringAt(param, 'kind'))
  return catalog.convert(param, given?.kind ?? kind, kind)
}
