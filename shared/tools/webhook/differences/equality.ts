import type { GoType } from '../../../schema/go/types.ts'
import { getContents, isNothing, NOTHING, type Part, type Shape, unite } from './shapes.ts'

// In Kubernetes 1.37, the left operand decides how two values are compared:
// - A part of the request ends in an error if the other value is of another type.
// - A list or map that the expression has built takes such an error of an item as "equal".
// - Two structs are compared as Go values: two types are never equal, and quantities are equal if
//   their amounts are.

/**
 * `fails` means that `==` may end in an error where it was false. `!=`, `in` and the functions on
 * lists take that error as "not equal", which is right. `differs` means another value.
 */
export type Equality = 'same' | 'fails' | 'differs'

/** Some Go types contain themselves, so a comparison is followed only this deep. */
const MAX_DEPTH = 8

/** Tells how comparing two values may depend on the version of Kubernetes. */
export function compareShapes(left: Shape, right: Shape, depth = 0): Equality {
  if (!holdsParts(left) || isNothing(right)) return 'same'
  if (depth > MAX_DEPTH || somePair(left, right, differAsStructs)) return 'differs'
  const ofRight = getCompared(right, left)
  const inRight = unite([right.inner, ofRight])
  const inBuilt = compareShapes(left.inner ?? NOTHING, inRight, depth + 1)
  const inParts = compareShapes(getCompared(left, right), inRight, depth + 1)
  const hidesErrors = left.kinds.includes('list') || left.kinds.includes('map')
  if ([inBuilt, inParts].includes('differs') || (inBuilt === 'fails' && hidesErrors))
    return 'differs'
  // Null is equal or unequal to anything without an error, unless an optional holds it.
  const meetsNull =
    left.kinds.includes('optional') && holdsParts(left) && right.inner?.kinds.includes('null')
  const passesErrorsOn = left.parts.some(({ type }) => type?.form === 'struct')
  const mayFail =
    inBuilt === 'fails' ||
    (inParts === 'fails' && passesErrorsOn) ||
    meetsNull ||
    meetsOtherType(left, right)
  return mayFail ? 'fails' : 'same'
}

function holdsParts({ parts, inner }: Shape): boolean {
  return parts.length > 0 || (inner !== undefined && holdsParts(inner))
}

/** The contents of the parts that are compared item by item. A struct is that only beside a map with entries. */
function getCompared({ parts }: Shape, other: Shape): Shape {
  const meetsMap =
    !isNothing(other.keys ?? NOTHING) || other.parts.some(({ type }) => type?.form === 'map')
  return unite(parts.filter(({ type }) => type?.form !== 'struct' || meetsMap).map(getContents))
}

/** Tests the pairs of parts that can be in one request. */
function somePair(left: Shape, right: Shape, test: (a: Part, b: Part) => boolean): boolean {
  const canMeet = (a: Part, b: Part) => !a.owner || !b.owner || a.owner === b.owner
  return left.parts.some((a) => right.parts.some((b) => canMeet(a, b) && test(a, b)))
}

function meetsOtherType(left: Shape, right: Shape): boolean {
  const getKind = ({ type }: Part) => type && (type.form === 'list' ? 'list' : 'map')
  const isOther = (part: Part) =>
    right.texts.length > 0 || right.kinds.some((kind) => kind !== 'null' && kind !== getKind(part))
  return (
    left.parts.some(isOther) ||
    somePair(left, right, (a, b) => a.type === undefined || getKind(a) !== getKind(b))
  )
}

function differAsStructs(a: Part, b: Part): boolean {
  if ([a, b].some(({ type }) => type !== undefined && type.form !== 'struct')) return false
  if (a.type === undefined || b.type === undefined) return true
  if (a.type !== b.type) return fitsInto(a.type, b.type) && fitsInto(b.type, a.type)
  // Between the old and the new object, another spelling of the same amount is taken as no change,
  // as in our own conditions and in the API server's own checks of an update.
  return a.root === b.root && holdsQuantity(a.type, new Set())
}

/** True if the second struct has each field that the first one always has. */
function fitsInto(a: GoType, b: GoType): boolean {
  if (a.form !== 'struct' || b.form !== 'struct') return false
  return a.required().every(({ name }) => b.fields().has(name))
}

function holdsQuantity(type: GoType, seen: Set<GoType>): boolean {
  if (type.form === 'leaf') return type.base === 'resource.Quantity'
  if (type.form === 'union' || seen.has(type)) return false
  seen.add(type)
  return type.form === 'struct'
    ? [...type.fields().values()].some((field) => holdsQuantity(field.type, seen))
    : holdsQuantity(type.items, seen)
}
