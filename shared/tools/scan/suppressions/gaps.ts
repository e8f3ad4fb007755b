import { WRITE_BASELINE } from '../advice.ts'
import type { CoverageGap, ScanNotice } from '../report.ts'
import {
  type BaselineEntries,
  type GapEntry,
  getOverlay,
  getTypeInKey,
  toFileKey,
  toObjectKey,
} from './baseline.ts'
import { createStaleNotice, type GapOwner, type SuppressionScope } from './source.ts'

/** What a baseline lists as not judged. An entry accepts one gap in each overlay that it names. */
export class KnownGaps {
  readonly #listed: BaselineEntries<GapEntry>
  /** The overlays in which each entry was used. */
  readonly #used = new Map<GapEntry, Set<string | undefined>>()

  constructor(listed: BaselineEntries<GapEntry>) {
    this.#listed = listed
  }

  /** Marks the baseline's entry for a gap as used. Returns false if there is no unused entry. */
  take(owner: GapOwner, { reason, source }: CoverageGap): boolean {
    const entry = this.#listUnused(owner).find(
      (each) => each.reason === reason && each.source === source,
    )
    if (entry) this.#use(entry, owner)
    return entry !== undefined
  }

  /**
   * Marks all entries of an object as used, so that none is reported as stale. This is for an
   * object of which the scan cannot tell whether it still has those gaps.
   */
  keep(owner: GapOwner): void {
    for (const entry of this.#listUnused(owner)) this.#use(entry, owner)
  }

  /**
   * Lists the entries whose gaps no longer exist. Entries outside this scan's scope are ignored.
   */
  listStale(baseline: string, { files, renderings, isJudged }: SuppressionScope): ScanNotice[] {
    const overlays = new Set(renderings.map(getOverlay))
    const isStale = (entry: GapEntry) => {
      const used = this.#used.get(entry)
      return !used || entry.renderedFrom?.some((each) => overlays.has(each) && !used.has(each))
    }
    const scanned = new Set([...files, ...renderings.map(({ file }) => file)].map(toFileKey))
    return [...scanned].flatMap((file) =>
      Object.entries(this.#listed[file] ?? {}).flatMap(([object, entries]) => {
        const reasons = [...new Set(entries.filter(isStale).map(({ reason }) => reason))].join(', ')
        if (reasons === '' || isJudged?.(getTypeInKey(object)) === false) return []
        const message = `the baseline lists gaps in coverage that ${object} in ${file} no longer has (${reasons}); delete those entries, or write it again with ${WRITE_BASELINE}`
        return createStaleNotice(message, { file: baseline, line: 1, column: 1 })
      }),
    )
  }

  #listUnused(owner: GapOwner): GapEntry[] {
    const overlay = getOverlay(owner.renderedFrom)
    // Under --fix, a kustomization that changes nothing is not built, so its objects have no overlay.
    return (this.#listed[toFileKey(owner.place.file)]?.[toObjectKey(owner)] ?? []).filter(
      (each) =>
        (overlay === undefined || each.renderedFrom?.includes(overlay)) &&
        !this.#used.get(each)?.has(overlay),
    )
  }

  #use(entry: GapEntry, { renderedFrom }: GapOwner): void {
    const used = this.#used.get(entry) ?? new Set()
    this.#used.set(entry, used.add(getOverlay(renderedFrom)))
  }
}
