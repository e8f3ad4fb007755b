import { counted } from '../../../../numbers.ts'
import { type ScanReport, type VerdictCounts, WORST_FIRST } from '../../report.ts'
import { listUnrendered } from './unrendered.ts'

/** The results of a policy that has a control id. */
export interface ControlSummary {
  id: string
  policy: string
  severity?: string | undefined
  /** Its worst verdict on any object. */
  status: keyof VerdictCounts
  /** How many objects it applies to, and how many of those pass. */
  checked: number
  passed: number
  /** Why it checked no object. */
  reason?: string | undefined
}

export interface ControlsSummary {
  /** The worst first, and then the most severe. */
  controls: ControlSummary[]
  /** From 0 to 100. Undefined if no control checked an object, or something was not rendered. */
  score: number | undefined
}

/** Each severity counts twice as much as the one below it. */
const WEIGHTS = new Map([
  ['critical', 8],
  ['high', 4],
  ['low', 1],
])
const MEDIUM_WEIGHT = 2

export const NO_OBJECT = 'it applies to no object'

export function summarizeControls(report: ScanReport): ControlsSummary {
  const controls = report.policies
    .flatMap(({ name, control, severity, counts }): ControlSummary[] => {
      if (control === undefined) return []
      const { pass, fail, warn, unknown, waived } = counts
      const checked = pass + fail + warn + unknown + waived
      const status = WORST_FIRST.find((each) => counts[each] > 0) ?? 'skip'
      const reason = checked === 0 ? findSkipReason(report, name) : undefined
      return [{ id: control, policy: name, severity, status, checked, passed: pass, reason }]
    })
    .sort(
      (a, b) =>
        WORST_FIRST.indexOf(a.status) - WORST_FIRST.indexOf(b.status) ||
        getWeight(b) - getWeight(a),
    )
  // What was not rendered could hold any number of failures.
  if (listUnrendered(report).length > 0) return { controls, score: undefined }
  return { controls, score: computeScore(controls.filter(({ checked }) => checked > 0)) }
}

export function getWeight({ severity = '' }: Pick<ControlSummary, 'severity'>): number {
  return WEIGHTS.get(severity.toLowerCase()) ?? MEDIUM_WEIGHT
}

/** A match condition, such as one for a missing param, says more than a kind that does not match. */
function findSkipReason({ objects }: ScanReport, name: string): string {
  for (const { skipped } of objects) {
    const skip = skipped.find(({ policy }) => policy === name)
    if (skip?.condition !== undefined) return skip.reason
  }
  return NO_OBJECT
}

/** The weighted mean of the shares that pass. Only a scan in which all of them do gets 100. */
function computeScore(controls: readonly ControlSummary[]): number | undefined {
  if (controls.length === 0) return undefined
  let earned = 0
  let possible = 0
  for (const control of controls) {
    earned += getWeight(control) * (control.passed / control.checked)
    possible += getWeight(control)
  }
  const isPerfect = controls.every(({ passed, checked }) => passed === checked)
  return Math.min(Math.round((100 * earned) / possible), isPerfect ? 100 : 99)
}

/** `2 of 3 pass`, or why nothing was checked. */
export function formatControlResult({ passed, checked, reason }: ControlSummary): string {
  return reason === undefined ? `${passed} of ${checked} pass` : `not checked: ${reason}`
}

/** `Score: 80 of 100, over 12 controls; 3 more applied to no object.` */
export function formatScore({ controls, score }: ControlsSummary): string | false {
  if (score === undefined) return false
  const idle = controls.filter(({ checked }) => checked === 0).length
  const rest = idle > 0 ? `; ${idle} more applied to no object` : ''
  return `Score: ${score} of 100, over ${counted(controls.length - idle, 'control')}${rest}.`
}
