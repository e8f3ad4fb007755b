import { getName, stringAt } from '../../../json/fields.ts'
import { WRITE_BASELINE } from '../advice.ts'
import type { ScanFile, ScanManifest } from '../input.ts'
import { formatObject } from '../names.ts'
import type { ScanFinding, ScanNotice } from '../report.ts'
import {
  type BaselineEntries,
  type BaselineEntry,
  getTypeInKey,
  readBaseline,
  toEntry,
  toFileKey,
  toObjectKey,
} from './baseline.ts'
import { KnownGaps } from './gaps.ts'
import {
  BY_BASELINE,
  createStaleNotice,
  type SuppressionScope,
  type SuppressionSource,
  type SuppressionTarget,
} from './source.ts'

/** The findings that a baseline lists for the scanned files. */
export function createBaselineSuppressions(
  file: ScanFile,
  scope: SuppressionScope,
): SuppressionSource & { gaps: KnownGaps | undefined } {
  const { entries, gaps: listed, errors } = readBaseline(file)
  const gaps = listed && new KnownGaps(listed)
  const known = new Map(withinScope(entries, scope))
  const unjudged = new Set<SuppressionTarget>()
  return {
    gaps,
    open(manifest, object, asked) {
      const { renderedFrom, withoutRelease, withoutCluster } = manifest
      const findings = [object, ...listEarlierNames(object, manifest, scope)]
        .map((each) => known.get(`${toObjectKey(each)} in ${toFileKey(object.place.file)}`))
        .find(Boolean)
      if (findings === undefined) return undefined
      // Several overlays can render one source, and an entry applies in each overlay that it names.
      // An older baseline, without `notJudged`, names no clusters, so its entries apply in all.
      const names = [renderedFrom?.name, withoutRelease?.apply, gaps ? undefined : withoutCluster]
      const isOwn = (name: string) => names.includes(name)
      const own =
        renderedFrom &&
        new KnownFindings(findings.entries.filter((each) => each.renderedFrom?.some(isOwn) ?? true))
      return (finding) => {
        const isListed = findings.take(finding)
        if (!(own ? own.take(finding) : isListed)) return undefined
        if (asked === undefined) unjudged.add(object)
        return BY_BASELINE
      }
    },
    finish() {
      const stale = [...known].flatMap(([where, findings]) => {
        const policies = findings.unmatched().join(', ')
        const message = `the baseline lists findings that ${where} no longer has (${policies}); delete those entries, or write it again with ${WRITE_BASELINE}`
        return policies === ''
          ? []
          : createStaleNotice(message, { file: file.name, line: 1, column: 1 })
      })
      const closed = gaps?.listStale(file.name, scope) ?? []
      return { errors, notices: [...[...unjudged].map(createUnjudgedNotice), ...stale, ...closed] }
    },
  }
}

/** A baseline that was written without the release, or without rendering, has another name. */
function listEarlierNames(
  object: SuppressionTarget,
  { original, withoutRelease }: ScanManifest,
  scope: SuppressionScope,
): SuppressionTarget[] {
  const written = original && {
    name: getName(original),
    namespace: stringAt(original, 'metadata', 'namespace'),
  }
  return [withoutRelease ?? [], written ?? []].flat().map(({ name, namespace }) => ({
    ...object,
    name: name || object.name,
    namespace: object.namespace && (namespace || (scope.namespace ?? 'default')),
  }))
}

/** Entries outside the scope of this scan must not be reported as stale. */
function* withinScope(
  entries: BaselineEntries,
  scope: SuppressionScope,
): Generator<[string, KnownFindings]> {
  const off = new Set(
    scope.policies.map(({ name }) => name).filter((name) => !scope.isApplied(name)),
  )
  for (const file of scope.files.map(toFileKey)) {
    for (const [object, listed] of Object.entries(entries[file] ?? {})) {
      if (scope.isJudged?.(getTypeInKey(object)) === false) continue
      yield [
        `${object} in ${file}`,
        new KnownFindings(listed.filter(({ policy }) => !off.has(policy))),
      ]
    }
  }
}

function createUnjudgedNotice(object: SuppressionTarget): ScanNotice {
  const message = `no policy was evaluated for ${formatObject(object)}: the API server rejects it first, and the baseline suppresses that finding`
  return { type: 'uncovered-file', message, place: object.place }
}

/** The entries of one object. Each listed field suppresses one field of one finding. */
class KnownFindings {
  /** How often each field may still occur, by policy. */
  readonly #left = new Map<string, Map<string, number>>()
  readonly #undecided = new Set<string>()

  readonly entries: readonly BaselineEntry[]

  constructor(entries: readonly BaselineEntry[]) {
    this.entries = entries
    for (const entry of entries) {
      const counts = this.#left.get(entry.policy) ?? new Map<string, number>()
      for (const key of getKeys(entry)) counts.set(key, (counts.get(key) ?? 0) + 1)
      this.#left.set(entry.policy, counts)
    }
  }

  /** Uses up the fields of a finding. True if all of them were listed. */
  take(finding: ScanFinding): boolean {
    if (finding.verdict === 'unknown') this.#undecided.add(finding.policy)
    const counts = this.#left.get(finding.policy)
    if (counts === undefined) return false
    let isKnown = true
    for (const key of getKeys(toEntry(finding))) {
      const count = counts.get(key) ?? 0
      if (count === 0) isKnown = false
      if (count > 1) counts.set(key, count - 1)
      else counts.delete(key)
    }
    if (counts.size === 0) this.#left.delete(finding.policy)
    return isKnown
  }

  /** The policies with entries that certainly no longer occur. */
  unmatched(): string[] {
    return [...this.#left.keys()].filter((policy) => !this.#undecided.has(policy))
  }
}

function getKeys({ verdict, check, binding, param, via, fields }: BaselineEntry): string[] {
  const key = [verdict, check, binding, param, via].join('\n')
  return fields.length === 0 ? [key] : fields.map((field) => `${key}\n${field}`)
}
