import type { BundleName } from '#cli/common/build/compiled.ts'
import type { BundleReport } from '#cli/common/build/functions.ts'

const KB = 1000

/** Bytes of minified code; milliseconds from the start of the import in a fresh process. */
export interface BundleBudget {
  startBytes?: number
  totalBytes?: number
  firstAnswerMs?: number
}

/**
 * Limits per function bundle. A Worker is uploaded whole. A Lambda bundle's bytes are all that
 * every deployment loads at its start.
 * Times leave a quarter for noise, and are of a deployment that does not load the AWS SDK.
 */
export const BUDGETS: Readonly<Record<BundleName, BundleBudget>> = {
  'lambda/validate': { startBytes: 320 * KB, firstAnswerMs: 85 },
  'lambda/mutate': { startBytes: 438 * KB, firstAnswerMs: 180 },
  'lambda/image-review': { startBytes: 440 * KB, firstAnswerMs: 180 },
  // Cloudflare's free plan takes 3 MB after gzip, so this much fits with room for the policies.
  worker: { totalBytes: 3000 * KB },
  'controller-worker': { totalBytes: 3000 * KB },
  // Nobody waits for its start.
  'lambda/controller': {},
}

/** Milliseconds in a fresh process; absent where they were not measured. */
export interface Timings {
  /** To import the bundle, with what it loads ahead. */
  loadMs?: number
  /** To import it and get an answer, with the reference deployment. */
  firstAnswerMs?: number
}

/** A function bundle's measurements, compared with its budget. */
export interface Measured extends BundleReport, Timings {
  /** One message per exceeded limit. */
  over: readonly string[]
}

/** The report compared with its budget. */
export function compare(report: BundleReport & Timings): Measured {
  const budget = BUDGETS[report.name]
  const over: string[] = []
  for (const [bytes, limit, what] of [
    [countStartBytes(report), budget.startBytes, 'loaded at the start'],
    [report.totalBytes, budget.totalBytes, 'in all'],
  ] as const) {
    if (limit !== undefined && bytes > limit) {
      over.push(`${kilobytes(bytes)} ${what}, at most ${kilobytes(limit)}`)
    }
  }
  const { firstAnswerMs: ms = 0 } = report
  if (budget.firstAnswerMs !== undefined && ms > budget.firstAnswerMs) {
    over.push(`${ms.toFixed(1)} ms to the first answer, at most ${budget.firstAnswerMs} ms`)
  }
  return { ...report, over }
}

/** The report has the two parts of a function's start apart, as it was released. */
export function countStartBytes({ eagerBytes, aheadBytes }: BundleReport): number {
  return eagerBytes + aheadBytes
}

/** `126 KB`. */
export function kilobytes(bytes: number): string {
  return `${Math.round(bytes / KB)} KB`
}
