import { setFlagsFromString } from 'node:v8'
import { limitInlining } from '#cli/common/inlining.ts'

/** Tunes V8 for an audit, which reads far more than it keeps, and spreads its time over much code. */
export async function tuneForAudit(): Promise<void> {
  await limitInlining()
  // V8 lets the heap grow to four times what is in use, and the rest is Pods that have been read.
  setFlagsFromString('--heap-growing-percent=100')
}
