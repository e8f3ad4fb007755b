import { counted, numberText } from '#shared/numbers.ts'
import type { ReplacementCount, WorkloadGroup } from '#shared/tools/fleet/audit/report.ts'

/** How many workloads would come back, and what that count could not see. */
export function describeCount({ workloads, comeBack, listUnread }: ReplacementCount): string[] {
  const count = `${numberText(comeBack)} of ${counted(workloads, 'workload')} would come back in an outage`
  return listUnread === undefined
    ? [count]
    : [`${count}, once a refresh has listed them`, `the verified list was not read: ${listUnread}`]
}

/** A risk stands among the reasons of workloads that do not come back, so it says how it differs. */
export function describeRisk({ message }: WorkloadGroup): string {
  return `would come back for now, but ${message}`
}
