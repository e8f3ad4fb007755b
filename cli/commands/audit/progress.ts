import { setImmediate } from 'node:timers/promises'
import type { Io } from '#cli/common/io.ts'
import { counted, numberText } from '#shared/numbers.ts'
import type { AuditOptions } from '#shared/tools/fleet/audit/fleet.ts'

/** How often a busy audit redraws its progress and lets signals be handled, milliseconds. */
const TICK_MS = 100

/** Shows progress on standard error, if that is a terminal. */
export function createProgress(io: Io, total: number): AuditOptions['onProgress'] {
  const pods = { listed: 0, evaluated: 0 }
  let clusters = 0
  let tickAt = 0
  io.status?.(`auditing: listing the Pods of ${counted(total, 'cluster')}`)
  return (step, count) => {
    pods[step] += count
    if (step === 'listed') clusters++
    if (Date.now() < tickAt) return undefined
    tickAt = Date.now() + TICK_MS
    const evaluated = `${numberText(pods.evaluated)} of ${counted(pods.listed, 'Pod')} audited`
    io.status?.(`auditing: ${clusters} of ${counted(total, 'cluster')} listed, ${evaluated}`)
    return setImmediate()
  }
}
