import { readdirSync, readFileSync } from 'node:fs'
import type { Profiler } from 'node:inspector'
import path from 'node:path'
import { afterAll, expect } from 'vitest'
import { LONG_LOGS, writeLog } from '#test/cli/commands/report-long-logs.ts'
import { succeeded, Workspace } from '#test/cluster/parts/workspace.ts'
import { ROOT } from '#test/docs/pages.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'

const SIZE = 1000

/** Twice the log takes a little less than twice the calls, because the start is the same. */
const MAX_GROWTH = 2.1

const workspace = new Workspace()
afterAll(() => workspace.close())
let runs = 0

/** V8's coverage report counts the calls of every function, and no load on the machine changes those. */
async function countCalls(records: readonly object[]): Promise<number> {
  const folder = path.join(workspace.folder, `coverage-${++runs}`)
  const args = ['report', '--inventory', '-', '--html', 'page.html', '--output-file', 'report.txt']
  const options = { input: writeLog(records), env: { NODE_V8_COVERAGE: folder } }
  const cli = path.join(ROOT, 'dist/cli/countersign.mjs')
  succeeded(await workspace.run(process.execPath, [cli, ...args], options))
  return readdirSync(folder)
    .map((name) => readFileSync(path.join(folder, name), 'utf8'))
    .flatMap((text): Profiler.ScriptCoverage[] => JSON.parse(text).result)
    .filter(({ url }) => url.includes('/dist/cli/'))
    .flatMap(({ functions }) => functions)
    .reduce((sum, { ranges }) => sum + (ranges[0]?.count ?? 0), 0)
}

testVariants(Object.entries(LONG_LOGS), oneIn(3))(
  'the work of a report grows in proportion to a log with %s',
  async (_, create) => {
    const growth = (await countCalls(create(2 * SIZE))) / (await countCalls(create(SIZE)))
    expect(growth).toBeLessThan(MAX_GROWTH)
    // Otherwise the count would have missed the work on the log.
    expect(growth).toBeGreaterThan(1.5)
  },
)
