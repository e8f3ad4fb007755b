import { isAlias, isCollection, isMap, isNode, isPair, isScalar, isSeq } from 'yaml'
import { fieldAt } from '../../../../json/fields.ts'
import { isJsonEqual, isJsonObject, type JsonObject, type JsonValue } from '../../../../json.ts'
import { readManifests } from '../../read/manifests.ts'
import type { FieldSteps } from '../../report.ts'
import type { FieldEdit, RefuseEdit } from '../edit.ts'
import { planRemoval } from './remove.ts'
import { planAssignment } from './set.ts'
import { applySplices, EditedSource, getStart, isBlockScalar, withEdits } from './source.ts'
import { hasAction, hasVariable } from './templates.ts'

const SHARED = 'it is shared with another place through an anchor, an alias or a merge key'
const VARIABLE = 'its value contains a variable'
const UNUSUAL = 'it is not written as a plain or quoted scalar'

/**
 * The largest document that is edited, in characters. Its syntax tree is about 100 times larger.
 */
const MAX_EDITED_CHARS = 2_000_000

/** Edits, none inside another, for the object that a scan placed at this line and column. */
export interface ObjectEdits {
  line: number
  column: number
  edits: readonly FieldEdit[]
  refuse: RefuseEdit
}

const UNPROVEN = 'the way the document is written allows no safe edit'

/** The text with the edits that are safe. It reads as the same objects apart from these edits. */
export function editDocument(text: string, targets: readonly ObjectEdits[]): string {
  const refuseAll = (refused: readonly ObjectEdits[], why: string) => {
    for (const { edits, refuse } of refused) for (const edit of edits) refuse(edit, why)
    return text
  }
  if (text.length > MAX_EDITED_CHARS)
    return refuseAll(targets, 'the document is too large to edit; split it')
  const source = new EditedSource(text)
  const read = [...readManifests({ name: '', text })].filter((each) => 'object' in each)
  const manifests = new Map(read.map((manifest) => [placeKey(manifest.locate([])), manifest]))
  const safe = targets.flatMap((target) => {
    const object = manifests.get(placeKey(target))?.object
    const { node, path } = objectAround(source, source.offsetOf(target.line, target.column))
    const template = hasAction(source.textOf(node))
      ? 'the object contains template actions'
      : undefined
    const edits = target.edits.filter((edit) => {
      const why = object && node ? (template ?? findObstacle(edit, source, node, object)) : UNPROVEN
      if (why !== undefined) target.refuse(edit, why)
      return why === undefined
    })
    return edits.length === 0 ? [] : { ...target, edits, object, path }
  })
  if (safe.length === 0) return text
  const edited = applyEdits(
    source,
    safe.flatMap(({ edits, path }) =>
      edits.map((edit) => ({ fix: edit.fix, path: [...path, ...edit.path] })),
    ),
  )
  const made = new Map(safe.map(({ object, edits }) => [object, edits]))
  const expected = read.map(({ object }) => withEdits(object, made.get(object) ?? []) ?? null)
  return readsAs(edited, expected) ? edited : refuseAll(safe, UNPROVEN)
}

function placeKey({ line, column }: Pick<ObjectEdits, 'line' | 'column'>): string {
  return `${line}:${column}`
}

/** The innermost item of a List that holds an offset, or else the whole document. */
function objectAround(
  source: EditedSource,
  offset: number,
  node: unknown = source.root,
  path: FieldSteps = [],
): { node: unknown; path: FieldSteps } {
  const list = source.child(node, 'items')
  if (!isSeq(list) || offset < getStart(list) || offset >= source.endOf(list)) return { node, path }
  let [low, high] = [0, list.items.length - 1]
  while (low < high) {
    const middle = (low + high) >> 1
    if (source.endOf(list.items[middle]) <= offset) low = middle + 1
    else high = middle
  }
  return objectAround(source, offset, list.items[low], [...path, 'items', low])
}

/** Removals go last and on their own, as they shift indices and depend on which entries remain. */
function applyEdits(source: EditedSource, edits: readonly FieldEdit[]): string {
  const text = applySplices(source.text, planAssignment(source, edits))
  const removals = edits.filter(({ fix }) => fix.type === 'remove')
  if (removals.length === 0) return text
  return applySplices(
    text,
    planRemoval(text === source.text ? source : new EditedSource(text), removals),
  )
}

function readsAs(text: string, expected: JsonValue[]): boolean {
  const read = [...readManifests({ name: '', text })].filter((each) => 'object' in each)
  return isJsonEqual(
    read.map(({ object }) => object),
    expected,
  )
}

/** Returns why a field must not be edited, if there is a reason. `root` is the node of `object`. */
function findObstacle(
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
    value = fieldAt(value, step)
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
  return typeof step === 'number' ? fieldAt(holder, step) !== undefined : isJsonObject(holder ?? {})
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
