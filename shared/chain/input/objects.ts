import { isJsonObject, type JsonObject, type JsonValue } from '../../json.ts'
import { MAX_FAULTS } from '../../limits/review.ts'
import { isPolicyKind, POLICY_GROUP } from '../../policy/document/kinds.ts'
import type { Path } from '../../policy/document/shape.ts'
import { fieldAt, listAt, stringAt } from '../fields.ts'
import type { InputFault, InputObject, InputPlace } from '../source.ts'
import { type InputDocument, readInputDocuments } from './documents.ts'

/** The Kubernetes objects of a YAML or JSON text, with Lists expanded. Never throws. */
export function readObjects(
  file: string,
  text: string,
): { objects: InputObject[]; faults: InputFault[] } {
  const { documents, faults } = readInputDocuments(file, text)
  const objects: InputObject[] = []
  for (const document of documents) {
    for (const { value, path } of itemsOf(document.value, [])) {
      const locate = (field: string, offset?: number): InputPlace => ({
        file,
        ...placeIn(document, [...path, ...stepsOf(field, value)], offset),
      })
      const missing = ['apiVersion', 'kind'].filter((field) => stringAt(value, field) === '')
      if (isJsonObject(value) && missing.length === 0) objects.push({ object: value, locate })
      else if (faults.length < MAX_FAULTS) {
        const message = `not a Kubernetes object: ${missing.join(' and ')} not set`
        faults.push({ message, place: locate('') })
      }
    }
  }
  return { objects, faults: faults.slice(0, MAX_FAULTS) }
}

function itemsOf(value: JsonValue, path: Path): { value: JsonValue; path: Path }[] {
  if (!isList(value)) return [{ value, path }]
  // The API server leaves the type out of the items of a PodList.
  const kind = stringAt(value, 'kind').slice(0, -'List'.length)
  const type = kind === '' ? {} : { apiVersion: stringAt(value, 'apiVersion'), kind }
  return listAt(value, 'items').flatMap((item, index) =>
    itemsOf(isJsonObject(item) ? { ...type, ...item } : item, [...path, 'items', index]),
  )
}

/** A custom kind may end in `List` too, so the items decide. */
function isList(value: JsonValue): value is JsonObject {
  const items = fieldAt(value, 'items')
  return stringAt(value, 'kind').endsWith('List') && (Array.isArray(items) || items === null)
}

/** Splits `spec.ports[0]` or `data[a.txt]`. Only the value can tell an index from a key like `0`. */
export function stepsOf(field: string, root: JsonValue): Path {
  let value: JsonValue | undefined = root
  return [...field.matchAll(/\["?([^[\]"]*)"?\]|[^.[\]]+/g)].map(([name, bracketed = name]) => {
    const holder = value
    value = Array.isArray(holder) ? holder[Number(bracketed)] : fieldAt(holder, bracketed)
    return Array.isArray(holder) ? Number(bracketed) : bracketed
  })
}

function placeIn(document: InputDocument, path: Path, offset: number | undefined) {
  const inText = offset === undefined ? undefined : document.placeInText(path, offset)
  return inText !== undefined && inText.line > 0 ? inText : document.place(path)
}

/** True for an image policy or an exception. Our functions hold these, not the API server. */
export function isImagePolicy({ object }: InputObject): boolean {
  const kind = stringAt(object, 'kind')
  return (
    stringAt(object, 'apiVersion').startsWith(`${POLICY_GROUP}/`) &&
    (isPolicyKind(kind) || kind === 'PolicyException')
  )
}
