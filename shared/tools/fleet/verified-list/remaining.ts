import type { ClusterConfig } from '../../../deployment/config.ts'

type ListConfig = NonNullable<ClusterConfig['replacements']>

/**
 * The shortest time for which a new entry is valid, in seconds. The current hour counts as the
 * first of `validHours`, even if it is almost over.
 */
export function getMinValiditySeconds({ validHours }: ListConfig): number {
  return (validHours - 1) * 3600
}

/** The verified list is about to expire if it has at most this many seconds left. */
export function getAlarmSeconds(list: ListConfig): number {
  return getMinValiditySeconds(list) / 2
}
