import type { ScanManifest } from '../input.ts'
import type { ScanFinding } from '../report.ts'

/** Makes the verdicts unknown that values of a release, which only the cluster has, may change. */
export function applyDoubt(
  { unknownValues, locate }: ScanManifest,
  findings: ScanFinding[],
  passed: string[],
): { findings: ScanFinding[]; passed: string[] } {
  if (unknownValues?.doubt === undefined) return { findings, passed }
  const { reason, isCertain, keepsPasses } = unknownValues.doubt
  const revised = findings.map((finding): ScanFinding => {
    const { verdict, fields, message } = finding
    const holds = fields.some(({ path, isAbsent }) => !isAbsent && isCertain(path))
    if (verdict !== 'fail' || holds) return finding
    return { ...finding, verdict: 'unknown', message: `${reason}. As rendered: ${message}` }
  })
  if (keepsPasses) return { findings: revised, passed }
  const unknown = { verdict: 'unknown', check: 'values', message: reason, fields: [] } as const
  const open = passed.map((policy) => ({ ...unknown, policy, place: locate([]) }))
  return { findings: [...revised, ...open], passed: [] }
}
