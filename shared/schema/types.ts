import type { JsonValue } from '../json.ts'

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
