import {
  API_SERVER,
  type ScanFinding,
  type ScannedObject,
  type ScanPolicy,
  type ScanReport,
  type VerdictCounts,
  WORST_FIRST,
} from '../report.ts'

/** The most findings and objects in one report, about 150 MB. Further ones are only counted. */
const MAX_LISTED_RESULTS = 250_000

type Standing = keyof VerdictCounts

const SERVER: ScanPolicy = {
  name: API_SERVER,
  kind: '',
  description: "The API server's own validation and its built-in admission plugins",
}

/** Counts verdicts, and keeps as many objects as a report can hold. */
export class ScanTally {
  readonly #policies: ReadonlyMap<string, ScanReport['policies'][number]>
  readonly #counts = createCounts()
  readonly #objects: ScannedObject[] = []
  /** Whether any policy applied to each file, and the file's first object. */
  readonly #files = new Map<string, ScannedObject['place'] | 'covered'>()
  /** The policies that matched an object which an exception then exempted. */
  readonly exempting = new Set<string>()
  /** How many objects did not get as far as the policies, or have Pods that did not. */
  unseen = 0
  #listed = 0
  #unlisted = 0

  constructor(policies: readonly ScanPolicy[]) {
    this.#policies = new Map(
      [...policies, SERVER].map((each) => [each.name, { ...each, counts: createCounts() }]),
    )
  }

  get size(): number {
    return this.#objects.length + this.#unlisted
  }

  /** The first object of each file that no policy applies to. */
  get uncovered(): ScannedObject['place'][] {
    return [...this.#files.values()].filter((each) => each !== 'covered')
  }

  add(judged: Omit<ScannedObject, 'verdict'>): void {
    const { apiVersion, kind, name, namespace, place, template, findings, passed, skipped } = judged
    let verdict: ScannedObject['verdict'] = passed.length > 0 ? 'pass' : 'skip'
    for (const policy of passed) this.#count(policy, 'pass')
    let isExempt = false
    for (const { policy, leftOutBy } of skipped) {
      this.#count(policy, 'skip')
      if (leftOutBy !== 'exception') continue
      isExempt = true
      this.exempting.add(policy)
    }
    for (const [policy, standing] of getStandings(findings)) {
      this.#count(policy, standing)
      if (standing !== 'waived') verdict = pickWorse(verdict, standing)
    }
    const isCovered =
      isExempt ||
      passed.length > 0 ||
      findings.some((each) => each.policy !== API_SERVER || each.verdict !== 'warn')
    if (isCovered || !this.#files.has(place.file))
      this.#files.set(place.file, isCovered ? 'covered' : place)
    // Half of the room is kept for the objects that decide the exit code.
    const room = MAX_LISTED_RESULTS / (verdict === 'fail' || verdict === 'unknown' ? 1 : 2)
    if (this.#listed >= room) this.#unlisted++
    else {
      this.#listed += 1 + findings.length
      this.#objects.push({
        apiVersion,
        kind,
        name,
        namespace,
        place,
        ...(template && { template }),
        ...(judged.renderedFrom && { renderedFrom: judged.renderedFrom }),
        verdict,
        findings,
        passed,
        skipped,
        ...(judged.notJudged && { notJudged: judged.notJudged }),
        ...(judged.gaps && { gaps: judged.gaps }),
      })
    }
  }

  result(): Pick<ScanReport, 'objects' | 'unlisted' | 'policies' | 'counts'> {
    const policies = [...this.#policies.values()].filter(
      ({ name, counts }) => name !== API_SERVER || hasMatched(counts),
    )
    return { objects: this.#objects, unlisted: this.#unlisted, policies, counts: this.#counts }
  }

  #count(policy: string, standing: Standing): void {
    const counts = this.#policies.get(policy)?.counts
    if (counts !== undefined) counts[standing]++
    this.#counts[standing]++
  }
}

export function hasMatched(counts: VerdictCounts): boolean {
  return WORST_FIRST.some((each) => each !== 'skip' && counts[each] > 0)
}

function getStandings(findings: readonly ScanFinding[]): Map<string, Standing> {
  const standings = new Map<string, Standing>()
  for (const { policy, verdict, waiver } of findings) {
    standings.set(policy, pickWorse(standings.get(policy) ?? 'skip', waiver ? 'waived' : verdict))
  }
  return standings
}

function pickWorse<Each extends Standing>(a: Each, b: Each): Each {
  return WORST_FIRST.indexOf(a) <= WORST_FIRST.indexOf(b) ? a : b
}

function createCounts(): VerdictCounts {
  return { pass: 0, fail: 0, warn: 0, skip: 0, unknown: 0, waived: 0 }
}
