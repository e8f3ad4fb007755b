import type { ClusterConfig } from '#shared/deployment/config.ts'

const MINUTE_MS = 60_000

/**
 * The cluster whose turn it is, for a trigger that fires every minute and can carry no name. Each
 * gets one at least every `intervalMinutes`, or once a round if there are more clusters than that.
 *
 * @param time epoch milliseconds
 */
export function findTurn(clusters: readonly ClusterConfig[], time: number): string | undefined {
  const controlled = clusters.filter(({ controller }) => controller !== undefined)
  const minute = Math.floor(time / MINUTE_MS)
  const cluster = controlled[minute % controlled.length]
  if (cluster?.controller === undefined) return undefined
  const rounds = Math.max(1, Math.floor(cluster.controller.intervalMinutes / controlled.length))
  return Math.floor(minute / controlled.length) % rounds === 0 ? cluster.name : undefined
}
