import type { ClusterConfig } from '../../../deployment/config.ts'

type ListConfig = NonNullable<ClusterConfig['replacements']>

/** How long an entry holds at least after a pass, seconds. The hour of the pass is its first. */
export function getLeastSeconds({ validHours }: ListConfig): number {
  return (validHours - 1) * 3600
}

/** A list with no more than this left is about to run out, seconds. */
export function getAlarmSeconds(list: ListConfig): number {
  return getLeastSeconds(list) / 2
}
