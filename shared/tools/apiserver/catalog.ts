import type { GroupVersionKind, GroupVersionResource } from '../../admission/types.ts'
import type { JsonObject } from '../../json.ts'
import type { TypeSchema } from '../../schema/types.ts'
import { parseGroupVersion } from './api-version.ts'

/** One version of one kind. No method modifies its argument. */
export interface ServedKind {
  gvk: GroupVersionKind
  schema: TypeSchema
  /** The CustomResourceDefinition, and its entry for this version. Absent for built-in kinds. */
  custom?: { definition: JsonObject; version: JsonObject }
  /**
   * The object as the API server would encode it after decoding it: unknown fields dropped and
   * listed, empty ones omitted, quantities canonical. Throws `DecodeError`. Whatever the value
   * shares with `decoded`, an earlier result, is not read again.
   */
  decode(value: JsonObject, decoded?: JsonObject): { object: JsonObject; unknownFields: string[] }
  /**
   * A decoded object with its defaults, in the same normal form, after a trip through the API
   * server's internal version: that moves a Secret's `stringData` into `data`, for example. Between
   * two webhooks an object `staysVersioned`, and makes no such trip.
   */
  withDefaults(object: JsonObject, options?: { staysVersioned: boolean }): JsonObject
}

export interface ServedResource {
  gvr: GroupVersionResource
  /** Empty for the resource itself. */
  subresource: string
  /** What requests carry: Scale for `deployments/scale`, PodExecOptions for `pods/exec`. */
  kind: ServedKind
  isNamespaced: boolean
  /** As discovery lists them, or `connect` alone. */
  verbs: readonly string[]
}

/** Everything that an API server serves. Equal lookups return the identical value. */
export interface Catalog {
  /** The kinds of all resources, including those that this server does not serve. */
  knownKinds: readonly ServedKind[]
  resource(gvr: GroupVersionResource, subresource?: string): ServedResource | undefined
  /** The resource, never a subresource, whose objects are of this kind. */
  resourceOf(apiVersion: string, kind: string): ServedResource | undefined
  /** The other versions and groups that serve the same stored objects, in the server's order. */
  equivalents(resource: ServedResource): readonly ServedResource[]
  /** Returns its argument if both kinds are the same. */
  convert(object: JsonObject, from: ServedKind, to: ServedKind): JsonObject
}

/** The group of a CRD always has a dot, and is not a built-in one. */
export function mayHaveDefinition(apiVersion: string, { knownKinds }: Catalog): boolean {
  const { group } = parseGroupVersion(apiVersion)
  return (
    group.includes('.') && !knownKinds.some(({ gvk, custom }) => !custom && gvk.group === group)
  )
}
