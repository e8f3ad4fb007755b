import { grouped } from '../../grouped.ts'
import { formatObject } from '../names.ts'
import { API_SERVER, type ScanFinding, type ScannedObject, type ScanReport } from '../report.ts'
import type { PlannedEdit } from './edit.ts'
import { createOverlapTest, toPathKey } from './edit.ts'

function checkKey({ policy, binding, param, check, via, verdict }: ScanFinding): string {
  return `${verdict} ${policy} ${binding} ${param} ${check} ${via}`
}

/** Finds the findings that are new, are no longer suppressed, or have spread to an edited field. */
export function findNewFindings(
  before: ScannedObject,
  after: ScannedObject,
  edits: readonly PlannedEdit[],
): ScanFinding[] {
  const known = grouped(before.findings, checkKey)
  const present = grouped(after.findings, checkKey)
  const isEdited = createOverlapTest(edits)
  return after.findings.filter((finding) => {
    const earlier = known.get(checkKey(finding))
    if (earlier === undefined) return !wasUnreachable(finding, before)
    if (finding.waiver === undefined && earlier.every(({ waiver }) => waiver)) return true
    // One stage of the API server can report several errors.
    const hasGrown = (present.get(checkKey(finding))?.length ?? 0) > earlier.length
    if (hasGrown && earlier.every(({ message }) => message !== finding.message)) return true
    const edited = edits.length === 0 ? [] : finding.fields.filter(isEdited)
    return (
      edited.length > 0 && !edited.every(createOverlapTest(earlier.flatMap(({ fields }) => fields)))
    )
  })
}

/**
 * A policy is not evaluated on what the API server refused, nor on the Pods of a workload it
 * denies.
 */
function wasUnreachable(
  { policy, via }: ScanFinding,
  { findings, passed }: ScannedObject,
): boolean {
  if (policy === API_SERVER) return false
  const own = findings.filter((each) => each.policy === policy)
  if (own.length > 0) return via !== undefined && own.every((each) => each.via !== via)
  const wasRefused = findings.some((each) => each.policy === API_SERVER && each.verdict === 'fail')
  return wasRefused && !passed.includes(policy)
}

/** Finds the edits whose field still fails the check that suggested them. */
export function findFutileEdits(
  after: ScannedObject,
  edits: readonly PlannedEdit[],
): PlannedEdit[] {
  const attributed = new Set(
    after.findings.flatMap((finding) =>
      finding.fields.map(({ path }) => checkKey(finding) + toPathKey(path)),
    ),
  )
  return edits.filter((edit) =>
    edit.findings.some((finding) => attributed.has(checkKey(finding) + toPathKey(edit.path))),
  )
}

/** How a scan got worse, if it did. */
export function findRegression(before: ScanReport, after: ScanReport): string | undefined {
  if (
    after.faults.length > before.faults.length ||
    after.objects.length !== before.objects.length
  ) {
    return 'part of the input could no longer be used'
  }
  for (const [index, object] of after.objects.entries()) {
    const [finding] = findNewFindings(before.objects[index] ?? object, object, [])
    if (finding !== undefined) return describeRegression(finding, formatObject(object))
  }
  return undefined
}

export function describeRegression({ policy, message }: ScanFinding, subject: string): string {
  return `${subject} would get a new finding (${policy}: ${message})`
}
