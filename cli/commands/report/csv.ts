import { writeCsvRow } from '#shared/reports/csv.ts'
import { messageOf } from './documents.ts'
import { type Result, resourceName } from './fold.ts'
import { reasonsAbout } from './reasons.ts'

const COLUMNS = [
  'time',
  'cluster',
  'namespace',
  'kind',
  'name',
  'subresource',
  'operation',
  'policy',
  'rule',
  'result',
  'action',
  'verdict',
  'image',
  'digest',
  'verifiedBy',
  'exceptions',
  'message',
  'uid',
  'reasons',
] as const

/** CSV (RFC 4180) with a header, one row for every image of every result; a result without images has one row. */
export function* csvLines(results: readonly Result[]): Generator<string> {
  yield writeCsvRow(COLUMNS)
  for (const result of results) {
    const images = result.images.length > 0 ? result.images : [undefined]
    for (const image of images)
      yield writeCsvRow(COLUMNS.map((column) => cellOf(column, result, image)))
  }
}

function cellOf(
  column: (typeof COLUMNS)[number],
  result: Result,
  image: Result['images'][number] | undefined,
): string {
  switch (column) {
    case 'namespace':
    case 'kind':
    case 'subresource':
      return result.resource[column] ?? ''
    case 'name':
      return resourceName(result)
    case 'result':
      return result.status
    case 'image':
    case 'digest':
      return image?.[column] ?? ''
    case 'verifiedBy':
      return image?.verifiedBy.join(' ') ?? ''
    case 'exceptions':
      return result.exceptions?.join(' ') ?? ''
    case 'reasons':
      return reasonsAbout(result, image?.image).join('; ')
    case 'message':
      return messageOf(result)
    default:
      return result[column] ?? ''
  }
}
