import { isSeq } from 'yaml'
import { isJsonEqual, type JsonValue } from '../../../json.ts'
import { readManifests } from '../../read/manifests.ts'
import type { FieldSteps } from '../../report.ts'
import type { FieldEdit, RefuseEdit } from '../edit.ts'
import { withEdits } from './expected.ts'
import { findObstacle } from './obstacles.ts'
import { planRemoval } from './remove.ts'
import { planAssignment } from './set.ts'
import { applySplices, EditedSource, getStart } from './source.ts'
import { hasAction } from './templates.ts'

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
