import { getName, objectAt, stringAt } from '../../json/fields.ts'
import type { InputObject } from '../apiserver/source.ts'
import type { ScanPolicy } from './report.ts'

/** Libraries have no common annotation prefix, so only the end of a key is compared. */
export function describePolicy(input: InputObject): ScanPolicy {
  const annotations = objectAt(input.object, 'metadata', 'annotations')
  const annotated = (key: RegExp) =>
    stringAt(annotations, Object.keys(annotations).find((each) => key.test(each)) ?? '').trim()
  const control = getControl(input)
  const description = annotated(/(^|\/)description$/)
  const url = annotated(/(^|\/)(controlUrl|url)$/)
  const severity = annotated(/(^|\/)severity$/)
  return {
    name: getName(input.object),
    kind: stringAt(input.object, 'kind'),
    ...(control && { control }),
    ...(description && { description }),
    ...(url && { url }),
    ...(severity && { severity }),
    place: input.locate?.('metadata.name'),
  }
}

export function getControl({ object }: InputObject): string {
  return stringAt(object, 'metadata', 'labels', 'controlId')
}
