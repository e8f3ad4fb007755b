import { writeCsvRow } from '#shared/tools/reports/csv.ts'
import { getMessage } from './documents.ts'
import { getResourceName, type Result } from './fold.ts'
import { findReasons } from './reasons.ts'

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
export function* renderCsv(results: readonly Result[]): Generator<string> {
  yield writeCsvRow(COLUMNS)
  for (const result of results) {
    const images = result.images.length > 0 ? result.images : [undefined]
    for (const image of images)
      yield writeCsvRow(COLUMNS.map((column) => getCell(column, result, image)))
  }
}

function getCell(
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
      return getResourceName(result)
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
      return findReasons(result, image?.image).join('; ')
    case 'message':
      return getMessage(result)
    default:
      return result[column] ?? ''
  }
}
