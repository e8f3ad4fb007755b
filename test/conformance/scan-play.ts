import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseJson, stringifyJson } from '#shared/json.ts'
import { API_SERVER, type ScanFinding, type ScanReport } from '#shared/tools/scan/report.ts'
import type { Recorded } from './chain-play.ts'

/** A JSON file in `vap/live`. */
export function listOf(casesDir: string, file: string): Recorded {
  return parseJson(readFileSync(join(casesDir, 'vap/live', file), 'utf8'))
}

/** JSON keeps the difference between `1` and `1.0`, which YAML loses. */
export function jsonList(items: Recorded[]): string {
  return stringifyJson({ apiVersion: 'v1', kind: 'List', items })
}

export function findingsOf({ objects }: ScanReport): ScanFinding[] {
  return objects.flatMap(({ findings }) => findings)
}

/** The exit code that a recorded answer calls for, with nothing else to remark. */
export function agreement({ allowed }: Recorded): string {
  return `exit ${allowed ? 0 : 1}`
}

/** The exit code, and whatever the API server said that no finding says. */
export function comparedWith(answer: Recorded, report: ScanReport): string {
  const findings = findingsOf(report)
  const tells = (text: string, verdict: string) =>
    findings.some(
      (each) =>
        each.verdict === verdict &&
        text.includes(each.message) &&
        (each.policy === API_SERVER || text.includes(`'${each.policy}'`)),
    )
  const denials = answer.allowed
    ? []
    : [answer, ...(answer.oneOf ?? [])].flatMap((each) => each.message ?? [])
  const untold = [
    ...denials.filter((text) => !tells(text, 'fail')),
    ...(answer.warnings ?? []).filter((text: string) => !tells(text, 'warn')),
  ]
  return [
    `exit ${report.exitCode}`,
    ...untold,
    ...report.faults.map(({ message }) => message),
  ].join('; ')
}
