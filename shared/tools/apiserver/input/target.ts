import { getName, stringAt, withMetadata } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { type Catalog, mayHaveDefinition, type ServedResource } from '../catalog.ts'
import { NEWER_KINDS } from '../kinds/newer.ts'
import { resourceText } from '../status.ts'
import type { GrowingCluster } from './cluster.ts'
import type { SimulationInput } from './options.ts'

/** Why no request can be made of a manifest. */
export class Unsendable extends Error {
  override readonly name = 'Unsendable'
  /** The field that caused the error. */
  readonly path: string

  constructor(path: string, message: string) {
    super(message)
    this.path = path
  }
}

export interface ManifestTarget {
  resource: ServedResource
  /** The manifest's own resource, which differs from `resource` if that is a subresource. */
  parent: ServedResource
  /** Empty for cluster-scoped objects. */
  namespace: string
  name: string
  /** In the manifest's version. */
  stored: JsonObject | undefined
}

/** Throws `Unsendable`. */
export function manifestTarget(
  object: JsonObject,
  input: SimulationInput,
  cluster: GrowingCluster,
): ManifestTarget {
  const { catalog, get } = cluster.state
  const parent = servedAs(object, catalog)
  const resource = catalog.resource(parent.gvr, input.subresource)
  if (resource === undefined) {
    throw new Unsendable(
      'kind',
      `${resourceText(parent.gvr)} has no subresource ${JSON.stringify(input.subresource)}`,
    )
  }
  const namespace = parent.isNamespaced ? getNamespace(object, input.namespace) : ''
  const name = getName(object)
  const held = name === '' ? undefined : get(parent.gvr, namespace, name)
  // Only the old manifest as written shows which fields the new one removes.
  const written = held && cluster.asWritten(held)
  const isOldManifest =
    written?.apiVersion === object.apiVersion && !stringAt(written, 'metadata', 'uid')
  const stored = isOldManifest
    ? written && withMetadata(written, { namespace: namespace || undefined })
    : held && getInVersion(parent, held, catalog)
  return { resource, parent, namespace, name, stored }
}

/** An object of the cluster as a GET of this version of its resource returns it. */
export function getInVersion(
  resource: ServedResource,
  held: JsonObject,
  catalog: Catalog,
): JsonObject {
  return catalog.convert(held, servedAs(held, catalog).kind, resource.kind)
}

/** The cluster does not serve the kind of an object. */
export class UnknownKind extends Unsendable {
  constructor(object: JsonObject, mayBeCustom: boolean) {
    const [apiVersion, kind] = [stringAt(object, 'apiVersion'), stringAt(object, 'kind')]
    const advice = mayBeCustom
      ? 'if it is a custom resource, add its CustomResourceDefinition'
      : 'check the spelling, and whether this version is still served'
    const since = NEWER_KINDS.get(`${apiVersion} ${kind}`)
    super(
      'kind',
      since
        ? `${apiVersion} ${kind} is served from Kubernetes 1.${since} on, and is not modelled: leave it out, and ask a cluster with "kubectl apply --dry-run=server"`
        : `no matches for kind ${JSON.stringify(kind)} in version ${JSON.stringify(apiVersion)}: ${advice}`,
    )
  }
}

/** Throws `UnknownKind`. */
export function servedAs(object: JsonObject, catalog: Catalog): ServedResource {
  const apiVersion = stringAt(object, 'apiVersion')
  const resource = catalog.resourceOf(apiVersion, stringAt(object, 'kind'))
  if (resource !== undefined) return resource
  throw new UnknownKind(object, mayHaveDefinition(apiVersion, catalog))
}

/** Throws `Unsendable`, like kubectl, if the object's namespace differs from the given one. */
export function getNamespace(object: JsonObject, given: string | undefined): string {
  const own = stringAt(object, 'metadata', 'namespace')
  if (!own || !given || own === given) return own || given || 'default'
  throw new Unsendable(
    'metadata.namespace',
    `the namespace from the provided object "${own}" does not match the namespace "${given}"`,
  )
}
