import type { GroupVersionKind, GroupVersionResource } from '../../admission/types.ts'
import type { JsonObject, JsonValue } from '../../json.ts'

/** The shape of a value, from the API server's OpenAPI document or from a CRD. It may be cyclic. */
export interface TypeSchema {
  /** `any` stands for values without a schema. Quantities and times are scalars. */
  type: 'struct' | 'map' | 'list' | 'scalar' | 'any'
  /** What a scalar has to be. Absent where several types will do, as for a quantity. */
  scalar?: 'string' | 'numeric' | 'boolean'
  fields?: ReadonlyMap<string, TypeSchema>
  /** The items of a list, the values of a map, or the unknown members that a struct preserves. */
  items?: TypeSchema
  /** `x-kubernetes-list-type` or `x-kubernetes-map-type`. Lists default to atomic, others to granular. */
  topology?: 'atomic' | 'granular' | 'set' | 'map'
  /** `x-kubernetes-list-map-keys`. */
  keys?: readonly string[]
  /** `x-kubernetes-patch-strategy` and `x-kubernetes-patch-merge-key`. */
  patchStrategy?: string
  patchMergeKey?: string
  default?: JsonValue
  /** Only for built-in kinds: the field is in its parent's `required`, and its `enum`. */
  isRequired?: boolean
  values?: readonly string[]
}

/** A value that does not fit its field, with the message of the API server's decoder. */
export class DecodeError extends Error {
  override readonly name = 'DecodeError'
  /** `spec.containers[0].name`; empty for the whole object. */
  readonly path: string

  constructor(message: string, path = '') {
    super(message)
    this.path = path
  }
}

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
