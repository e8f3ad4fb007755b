import { execFile } from 'node:child_process'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import type { BundleName, BundleReport } from './functions.ts'

const KB = 1000

/** Bytes of minified code; milliseconds of import in a fresh process. */
export interface BundleBudget {
  eagerBytes?: number
  totalBytes?: number
  loadMs?: number
}

/**
 * Size and load-time limits per function bundle. A Lambda cold start pays only for eagerly loaded
 * code, not for lazy chunks; a Worker is uploaded whole.
 */
export const BUDGETS: Readonly<Record<BundleName, BundleBudget>> = {
  'lambda/validate': { eagerBytes: 150 * KB, loadMs: 30 },
  'lambda/mutate': { eagerBytes: 400 * KB, loadMs: 80 },
  'lambda/image-review': { eagerBytes: 400 * KB, loadMs: 80 },
  worker: { totalBytes: 1000 * KB },
}

/** A function bundle's measurements, compared with its budget. */
export interface Measured extends BundleReport {
  /** Milliseconds to import it in a fresh process; undefined where it was not measured. */
  loadMs?: number
  /** One message per exceeded limit. */
  over: readonly string[]
}

/** Fresh processes per bundle. */
const RUNS = 12
/** Upper bound on runs while the result is over budget, so that noise does not fail a build. */
const MAX_RUNS = 60

/** The report with its load time measured (Lambda bundles only) and compared with its budget. */
export async function measure(report: BundleReport): Promise<Measured> {
  const { loadMs: limit } = BUDGETS[report.name]
  return compare(
    limit === undefined ? report : { ...report, loadMs: await coldLoadMs(report.entry, limit) },
  )
}

/** The report compared with its budget. */
export function compare(report: BundleReport & { loadMs?: number }): Measured {
  const budget = BUDGETS[report.name]
  const over: string[] = []
  for (const [name, what] of [
    ['eagerBytes', 'loaded at the start'],
    ['totalBytes', 'in all'],
  ] as const) {
    const limit = budget[name]
    if (limit !== undefined && report[name] > limit) {
      over.push(`${kilobytes(report[name])} ${what}, at most ${kilobytes(limit)}`)
    }
  }
  const { loadMs } = report
  if (loadMs !== undefined && budget.loadMs !== undefined && loadMs > budget.loadMs) {
    over.push(`${loadMs.toFixed(1)} ms to load, at most ${budget.loadMs} ms`)
  }
  return { ...report, over }
}

/** `126 KB`. */
export function kilobytes(bytes: number): string {
  return `${Math.round(bytes / KB)} KB`
}

/** Times a fixed workload (the yardstick for the machine's speed), then the module's import. */
const SCRIPT = `
import vm from 'node:vm'
const code = Array.from({ length: 400 }, (_, i) =>
  'function f' + i + '(a, b) { const c = { x: a, y: [b, ' + i + '] }; return c.x + c.y[1] } f' + i + '(1, 2)')
const start = performance.now()
new vm.Script(code.join('\\n')).runInThisContext()
const yardstickMs = performance.now() - start
const started = performance.now()
await import(process.argv[1])
console.log(JSON.stringify({ yardstickMs, ms: performance.now() - started }))
process.exit()
`

/** The yardstick's time on the reference machine, where the validate function loaded in 25 ms. */
const YARDSTICK_MS = 5.8

/**
 * Milliseconds to import a module in a fresh Node process, normalised to the reference machine: the
 * median of several runs, each scaled by the yardstick's time in the same process. Adds runs while
 * the result exceeds `limit`.
 */
export async function coldLoadMs(entry: string, limit = 0): Promise<number> {
  const url = pathToFileURL(path.resolve(entry)).href
  const yardsticks: number[] = []
  const normal = () => (median(yardsticks) ?? Number.POSITIVE_INFINITY) * YARDSTICK_MS
  for (let run = 0; run < RUNS || (normal() > limit && run < MAX_RUNS); run++) {
    const { stdout } = await promisify(execFile)(
      process.execPath,
      ['--input-type=module', '-e', SCRIPT, url],
      { env: {} },
    )
    // The module may print too; the script's result is the last line.
    const text = stdout.trim().split('\n').at(-1) ?? ''
    const { ms, yardstickMs } = JSON.parse(text) as { ms: number; yardstickMs: number }
    yardsticks.push(ms / yardstickMs)
  }
  return normal()
}

function median(values: readonly number[]): number | undefined {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)]
}
