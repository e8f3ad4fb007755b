import { execFile } from 'node:child_process'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import type { HttpEvent, HttpResult } from '#functions/runtimes/lambda/handler.ts'

/** A module to import in a fresh process, and the event to call its `handler` with, if any. */
export interface ColdStart {
  entry: string
  event?: HttpEvent
  env?: Readonly<Record<string, string>>
}

/** One fresh process. Times are milliseconds from the start of the import. */
interface ColdRun {
  yardstickMs: number
  ms: number
  result?: HttpResult
}

/** Fresh processes per measurement. */
const RUNS = 12
/** Upper bound on runs while the result is over budget, so that noise does not fail a build. */
const MAX_RUNS = 60

/** Times a fixed workload (the yardstick for the machine's speed), then the import and the call. */
const SCRIPT = `
import vm from 'node:vm'
const event = JSON.parse(process.argv[2])
const { stdout } = process
const code = Array.from({ length: 400 }, (_, i) =>
  'function f' + i + '(a, b) { const c = { x: a, y: [b, ' + i + '] }; return c.x + c.y[1] } f' + i + '(1, 2)')
const start = performance.now()
new vm.Script(code.join('\\n')).runInThisContext()
const yardstickMs = performance.now() - start
const started = performance.now()
const { handler } = await import(process.argv[1])
const result = event === null ? undefined : await handler(event, {})
const ms = performance.now() - started
stdout.write(JSON.stringify({ yardstickMs, ms, result }), () => process.exit())
`

/** The yardstick's time on the reference machine. */
const YARDSTICK_MS = 5.8

/**
 * Milliseconds that a cold start takes, normalised to the reference machine: the median of several
 * runs, each scaled by the yardstick's time in the same process. Adds runs while the result exceeds
 * `limit`. `check` sees every result, and throws for one that is not worth timing.
 */
export async function coldStartMs(
  start: ColdStart,
  limit = Number.POSITIVE_INFINITY,
  check?: (result: HttpResult | undefined) => void,
): Promise<number> {
  const yardsticks: number[] = []
  const normal = () => (median(yardsticks) ?? Number.POSITIVE_INFINITY) * YARDSTICK_MS
  for (let run = 0; run < RUNS || (normal() > limit && run < MAX_RUNS); run++) {
    const { ms, yardstickMs, result } = await coldRun(start)
    check?.(result)
    yardsticks.push(ms / yardstickMs)
  }
  return normal()
}

/** Runs one cold start. The process inherits no variables. */
export async function coldRun({ entry, event, env = {} }: ColdStart): Promise<ColdRun> {
  const url = pathToFileURL(path.resolve(entry)).href
  const { stdout } = await promisify(execFile)(
    process.execPath,
    ['--input-type=module', '-e', SCRIPT, url, JSON.stringify(event ?? null)],
    { env },
  )
  // The module may print too; the script's result is the last line.
  return JSON.parse(stdout.split('\n').at(-1) ?? '')
}

function median(values: readonly number[]): number | undefined {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)]
}
