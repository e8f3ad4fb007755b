import { MAX_FOLDED_ITEMS } from '../../../../limits/scan.ts'
import type { NonEmpty } from '../../../grouped.ts'
import type { ScanFinding, ScannedObject, ScanReport } from '../../report.ts'
import type { MergedFinding } from './repeats.ts'

export interface ObjectFinding {
  object: ScannedObject
  finding: MergedFinding
}

/** Lists the unsuppressed findings, or those that `isWanted` picks, each with its object. */
export function listFindings(
  { objects }: Pick<ScanReport, 'objects'>,
  isWanted = (finding: ScanFinding) => !finding.waiver,
): ObjectFinding[] {
  const found: ObjectFinding[] = []
  for (const object of objects) {
    for (const finding of object.findings) if (isWanted(finding)) found.push({ object, finding })
  }
  return found
}

/** The findings of one object that point at the same spot, from top to bottom. */
export function groupByPlace(findings: readonly ScanFinding[]): NonEmpty<ScanFinding>[] {
  const groups: NonEmpty<ScanFinding>[] = []
  for (const finding of findings.toSorted(comparePlaces)) {
    const last = groups[groups.length - 1]
    if (last && comparePlaces(last[0], finding) === 0) last.push(finding)
    else groups.push([finding])
  }
  return groups
}

function comparePlaces(a: ScanFinding, b: ScanFinding): number {
  if (a.place.file !== b.place.file) return a.place.file < b.place.file ? -1 : 1
  return a.place.line - b.place.line || a.place.column - b.place.column
}

/** The first few items. A single one more takes no more room than saying that it was left out. */
export function takeFirstFew<Item>(items: readonly Item[]): readonly Item[] {
  return items.length <= MAX_FOLDED_ITEMS + 1 ? items : items.slice(0, MAX_FOLDED_ITEMS)
}
