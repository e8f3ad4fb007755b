import { counted, numberText } from '#shared/numbers.ts'
import type { OutageForecast, WorkloadGroup } from '#shared/tools/fleet/audit/outage-report.ts'

/** Says how many workloads would get new Pods in an outage, and whether the list was unreadable. */
export function describeCount(forecast: OutageForecast): string[] {
  const { workloads, comeBack, webhooksUnread, listUnread, mapUnread } = forecast
  const { isUpperBound, ignoresNativePolicies } = forecast
  const bound = isUpperBound && comeBack > 0 ? 'up to ' : ''
  const unless = ignoresNativePolicies
    ? ", unless the cluster's own admission policies stop them"
    : ''
  const count = `${bound}${numberText(comeBack)} of ${counted(workloads, 'workload')} would come back in an outage`
  const unread = [
    ...(listUnread === undefined ? [] : [`the verified list was not read: ${listUnread}`]),
    ...(mapUnread === undefined ? [] : [`the digest map was not read: ${mapUnread}`]),
  ]
  const once = unread.length > 0 ? ', once a refresh has put them on the verified list' : ''
  // A dump has no webhooks either, which goes without saying.
  if (webhooksUnread !== undefined && webhooksUnread !== listUnread)
    unread.push(`the webhooks were not read: ${webhooksUnread}`)
  return [`${count}${once}${unless}`, ...unread]
}

/**
 * Risks are listed together with the workloads that would not come back, so the text says that
 * these still would.
 */
export function describeRisk({ message }: WorkloadGroup): string {
  return `would come back in an outage today, but ${message}`
}
