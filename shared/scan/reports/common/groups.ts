import { MAX_FOLDED_ITEMS } from '../../../limits/scan-reports.ts'
import type { ScanFinding, ScannedObject, ScanReport } from '../../report.ts'

export type NonEmpty<Item> = [Item, ...Item[]]

export interface ObjectFinding {
  object: ScannedObject
  finding: ScanFinding
}

/** The items with equal keys, in the order of their first appearance. */
export function groupsOf<Item>(
  items: Iterable<Item>,
  keyOf: (item: Item) => unknown,
): NonEmpty<Item>[] {
  const groups = new Map<unknown, NonEmpty<Item>>()
  for (const item of items) {
    const key = keyOf(item)
    const group = groups.get(key)
    if (group === undefined) groups.set(key, [item])
    else group.push(item)
  }
  return [...groups.values()]
}

/** The findings that are not waived, or those that `isWanted` picks, each with its object. */
export function findingsOf(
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
export function byPlace(findings: readonly ScanFinding[]): NonEmpty<ScanFinding>[] {
  const groups: NonEmpty<ScanFinding>[] = []
  for (const finding of findings.toSorted(comparePlaces)) {
    const last = groups[groups.length - 1]
    if (last && comparePlaces(last[0], finding) === 0) last.push(finding)
    else groups.push([finding])
  }
  return groups
}

function comparePlaces(a: ScanFinding, b: ScanFinding): number {
  return a.place.line - b.place.line || a.place.column - b.place.column
}

/** The first few items. A single one more takes no more room than saying that it was left out. */
export function firstFew<Item>(items: readonly Item[]): readonly Item[] {
  return items.length <= MAX_FOLDED_ITEMS + 1 ? items : items.slice(0, MAX_FOLDED_ITEMS)
}
