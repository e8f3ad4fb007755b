import { textAt, valueAt } from '#shared/json/fields.ts'
import { isRecord } from '#shared/json.ts'
import { readInputDocuments } from '#shared/tools/apiserver/input/documents.ts'

/** The targets of these patches, and of the patches that they add to a child Kustomization. */
export function listTargets(value: unknown): unknown[] {
  if (Array.isArray(value)) return value.flatMap(listTargets)
  if (!isRecord(value)) return []
  return Object.entries(value).flatMap(([key, each]) => {
    if (key === 'target' && isRecord(each)) return 'patch' in value || 'path' in value ? [each] : []
    if (key !== 'patch' || typeof each !== 'string') return listTargets(each)
    return readInputDocuments('patch', each).documents.flatMap((read) => listTargets(read.value))
  })
}

/** False only if a patch with this target cannot be for the object. */
export function maySelect(target: unknown, object: unknown): boolean {
  const metadata = valueAt(object, 'metadata')
  const group = textAt(object, 'apiVersion')?.split('/')[0]
  return (
    mayMatch(textAt(target, 'group'), group) &&
    mayMatch(textAt(target, 'kind'), textAt(object, 'kind')) &&
    mayMatch(textAt(target, 'name'), textAt(metadata, 'name')) &&
    mayHave(textAt(target, 'labelSelector'), valueAt(metadata, 'labels')) &&
    mayHave(textAt(target, 'annotationSelector'), valueAt(metadata, 'annotations'))
  )
}

/** Whether the regular expression may match. It is not run: only its literal prefix is compared. */
function mayMatch(pattern = '', text = ''): boolean {
  if (/^[\w.-]+$/.test(pattern)) return pattern === text
  return pattern.includes('|') || text.startsWith(/^[\w-]*(?![*?{])/.exec(pattern)?.[0] ?? '')
}

/** Whether the selector may match. Only `key=value` terms are tested, and others count as true. */
function mayHave(selector: string | undefined, map: unknown): boolean {
  return (selector ?? '').split(',').every((term) => {
    const [, key, value] = /^([\w./-]+)==?([\w.-]+)$/.exec(term.replaceAll(' ', '')) ?? []
    return key === undefined || textAt(map, key) === value
  })
}
