import { fieldAt, stringAt } from '../../../json/fields.ts'
import type { JsonValue } from '../../../json.ts'
import { isPolicyKind, isTypo, POLICY_GROUP } from '../../../policy/document/kinds.ts'
import type { Path } from '../../../policy/document/shape.ts'
import type { InputError, InputObject, InputPlace } from '../source.ts'
import { keepAll } from './documents.ts'
import { eachObject, type WrittenObject } from './stream.ts'

/** The Kubernetes objects of a YAML or JSON text, with Lists expanded. Never throws. */
export function readObjects(
  file: string,
  text: string,
): { objects: InputObject[]; errors: InputError[] } {
  const { values, errors } = keepAll(file, text, eachObject(file, text))
  return { objects: values.map((each) => toInputObject(file, each)), errors }
}

export function toInputObject(
  file: string,
  { value, source, getRoot }: WrittenObject,
): InputObject {
  const locate = (field: string, offset?: number): InputPlace => {
    const path = splitFieldPath(field, value)
    const inText = offset === undefined ? undefined : source.placeInText(getRoot(), path, offset)
    return { file, ...(inText?.line ? inText : source.placeOf(getRoot(), path)) }
  }
  return { object: value, locate }
}

/** Splits `spec.ports[0]` or `data[a.txt]`. Only the value can tell an index from a key like `0`. */
export function splitFieldPath(field: string, root: JsonValue): Path {
  let value: JsonValue | undefined = root
  return [...field.matchAll(/\["?([^[\]"]*)"?\]|[^.[\]]+/g)].map(([name, bracketed = name]) => {
    const holder = value
    value = Array.isArray(holder) ? holder[Number(bracketed)] : fieldAt(holder, bracketed)
    return Array.isArray(holder) ? Number(bracketed) : bracketed
  })
}

/** True for a Kyverno policy of any kind, or an exception. Our functions hold these, not the API server. */
export function isKyvernoDocument({ object }: InputObject): boolean {
  const kind = stringAt(object, 'kind')
  return (
    stringAt(object, 'apiVersion').startsWith(`${POLICY_GROUP}/`) &&
    (isPolicyKind(kind) || kind === 'PolicyException')
  )
}

/**
 * Like `isKyvernoDocument`, but also true if the kind or group is misspelt. The policy loader
 * refuses such a document.
 */
export function resemblesKyvernoDocument({ object }: InputObject): boolean {
  return isTypo(stringAt(object, 'kind'), stringAt(object, 'apiVersion').split('/')[0])
}
