import { isAlias, isCollection, isMap, isNode, isPair, isScalar } from 'yaml'
import { isJsonObject, type JsonObject, type JsonValue } from '../../../json.ts'
import type { FieldEdit } from '../edit.ts'
import { getMember } from './expected.ts'
import { type EditedSource, isBlockScalar } from './source.ts'
import { hasVariable } from './templates.ts'

const SHARED = 'it is shared with another place through an anchor, an alias or a merge key'
const VARIABLE = 'its value contains a variable'
const UNUSUAL = 'it is not written as a plain or quoted scalar'

/** Returns why a field must not be edited, if there is a reason. `root` is the node of `object`. */
export function findObstacle(
  edit: FieldEdit,
  source: EditedSource,
  root: unknown,
  object: JsonObject,
): string | undefined {
  let [node, parent] = [root, root]
  let value: JsonValue | undefined = object
  for (const step of edit.path) {
    if (isShared(source, node)) return SHARED
    if (typeof value === 'string' && hasVariable(value)) return VARIABLE
    if (!hasRoomFor(value, step)) return 'its parent in the manifest is missing or has another type'
    parent = node
    node = source.child(parent, step)
    value = getMember(value, step)
    if (node === undefined && value !== undefined) return SHARED
    // A key without a colon has no node, and a tag would apply to the new value.
    if (node === null || (isScalar(node) && node.tag !== undefined)) return UNUSUAL
  }
  if (holdsShared(source, node)) return SHARED
  if (hasVariable(source.textOf(node))) return VARIABLE
  if (edit.fix.type === 'set')
    return isCollection(node) || isBlockScalar(node) ? UNUSUAL : undefined
  if (node === undefined) return 'the manifest does not have it'
  // A merged value could take the place of the removed one.
  return isMap(parent) && source.pair(parent, '<<') ? SHARED : undefined
}

/** Missing mappings can be created, but missing list items cannot. */
function hasRoomFor(holder: JsonValue | undefined, step: string | number): boolean {
  return typeof step === 'number'
    ? getMember(holder, step) !== undefined
    : isJsonObject(holder ?? {})
}

function isShared(source: EditedSource, node: unknown): boolean {
  return isAlias(node) || (isNode(node) && source.aliased.has(node.anchor ?? ''))
}

function holdsShared(source: EditedSource, node: unknown): boolean {
  if (isPair(node)) return holdsShared(source, node.key) || holdsShared(source, node.value)
  return (
    isShared(source, node) ||
    (isCollection(node) && node.items.some((item) => holdsShared(source, item)))
  )
}
