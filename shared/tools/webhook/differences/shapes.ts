import type { GoType } from '../../../schema/go/types.ts'

// The type checker takes everything in `object` as `dyn`. A shape says what such a value may be, by
// the Go types of the built-in kinds.

/** `fraction` is a double or a uint, and `other` any further value without parts. */
type Kind = 'string' | 'fraction' | 'nan' | 'null' | 'other' | 'list' | 'map' | 'optional'

/** A list, map or struct of the request. From Kubernetes 1.37 on, CEL reads those by reflection. */
export interface Part {
  /** Undefined for a field that the built-in types do not have, which may be anything. */
  type: GoType | undefined
  /** The variable that it is in. */
  root: string
  /** The Go type of the request's object, if the part exists only in requests for that type. */
  owner: string | undefined
}

/** Everything that a value may be. */
export interface Shape {
  /** The scalars, and the lists, maps and optionals that the expression has built. */
  kinds: readonly Kind[]
  /** The string constants. The kind `string` stands for any other string. */
  texts: readonly string[]
  parts: readonly Part[]
  /** The contents of what the expression has built. */
  inner?: Shape | undefined
  /** The keys of a map that the expression has built. */
  keys?: Shape | undefined
}

export const NOTHING: Shape = { kinds: [], texts: [], parts: [] }

export function ofKinds(...kinds: Kind[]): Shape {
  return { ...NOTHING, kinds }
}

export function wrap(kind: 'list' | 'map' | 'optional', inner: Shape): Shape {
  return { ...ofKinds(kind), inner }
}

export function isNothing({ kinds, texts, parts }: Shape): boolean {
  return kinds.length + texts.length + parts.length === 0
}

export function unite(all: readonly (Shape | undefined)[]): Shape {
  const shapes = [...new Set(all)].flatMap((each) => (each && !isNothing(each) ? [each] : []))
  if (shapes.length <= 1) return shapes[0] ?? NOTHING
  const parts = shapes.flatMap((each) => each.parts)
  return {
    kinds: [...new Set(shapes.flatMap(({ kinds }) => kinds))],
    texts: [...new Set(shapes.flatMap(({ texts }) => texts))],
    parts: [...new Map(parts.map((p) => [`${p.root} ${p.owner} ${p.type?.name}`, p])).values()],
    inner: unite(shapes.map(({ inner }) => inner)),
    keys: unite(shapes.map(({ keys }) => keys)),
  }
}

const LEAVES: Readonly<Record<string, readonly Kind[]>> = {
  bool: ['other'],
  int32: ['other'],
  int64: ['other'],
  float64: ['fraction'],
  'intstr.IntOrString': ['string', 'other'],
}

/** These leaves hold any JSON. */
const RAW = ['meta/v1.FieldsV1', 'runtime.RawExtension', 'apiextensions/v1.JSON']

/** The shape of a value of this type, in the same variable as `within`. */
export function ofType(type: GoType | undefined, within: Omit<Part, 'type'>): Shape {
  if (type?.form === 'leaf' && !RAW.includes(type.base))
    return ofKinds(...(LEAVES[type.base] ?? ['string']))
  const isKnown = type?.form !== 'leaf' && type?.form !== 'union'
  return { ...NOTHING, parts: [{ ...within, type: isKnown ? type : undefined }] }
}

/** The items of a list, or the values of a map or struct. */
export function getContents(part: Part): Shape {
  const { type } = part
  if (type?.form === 'struct')
    return unite([...type.fields().values()].map((field) => ofType(field.type, part)))
  return ofType(type && 'items' in type ? type.items : undefined, part)
}

/** What the value holds, if it is a list. */
export function getItems({ kinds, inner, parts }: Shape): Shape {
  const lists = parts.filter(({ type }) => type === undefined || type.form === 'list')
  return unite([kinds.includes('list') ? inner : undefined, ...lists.map(getContents)])
}

/** What the first variable of a loop over a map holds. */
export function getKeys({ keys, parts }: Shape): Shape {
  return unite([
    keys,
    parts.some(({ type }) => type?.form !== 'list') ? ofKinds('string') : NOTHING,
  ])
}

/** The shape of `value[key]` or `value.key`. The result is optional if the value is. */
export function select(value: Shape, key: Shape): Shape {
  const { kinds, inner = NOTHING, parts } = value
  const structs = parts.filter(({ type }) => type?.form === 'struct')
  const isBuilt = kinds.includes('list') || kinds.includes('map')
  const isName = key.kinds.length + key.parts.length === 0
  const others = parts.filter((part) => !structs.includes(part))
  return unite([
    kinds.includes('optional') ? toOptional(select(inner, key)) : undefined,
    isBuilt ? inner : undefined,
    ...others.filter(({ type }) => !isName || type?.form !== 'list').map(getContents),
    ...key.texts.map((name) => selectField(structs, name)),
    ...(isName ? [] : structs.flatMap((part) => [getContents(part), ofType(undefined, part)])),
  ])
}

/** Policies for several kinds read these in the branches for other kinds. No kind will gain them. */
const TEMPLATES = ['template', 'jobTemplate']

/** A field that none of the structs has may be one of a newer Kubernetes. */
function selectField(structs: readonly Part[], name: string): Shape {
  const found = structs.flatMap((part) => {
    const field = part.type?.form === 'struct' ? part.type.fields().get(name) : undefined
    return field ? [ofType(field.type, part)] : []
  })
  const isKnown = found.length > 0 || TEMPLATES.includes(name)
  return unite(isKnown ? found : structs.map((part) => ofType(undefined, part)))
}

/** What the value holds if it is an optional, and otherwise the value itself. */
export function unwrap(value: Shape): Shape {
  if (!value.kinds.includes('optional')) return value
  const kinds = value.kinds.filter((kind) => kind !== 'optional')
  const isBuilt = kinds.includes('list') || kinds.includes('map')
  return unite([{ ...value, kinds, inner: isBuilt ? value.inner : undefined }, value.inner])
}

export function toOptional(value: Shape): Shape {
  return wrap('optional', unwrap(value))
}

/** The same shape without the fields that the built-in types do not have. */
export function dropUnknown(value: Shape): Shape {
  const parts = value.parts.filter(({ type }) => type !== undefined)
  return { ...value, parts, inner: value.inner && dropUnknown(value.inner) }
}
