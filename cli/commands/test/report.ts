import type { Io } from '#cli/common/io.ts'
import { listErrors } from '#cli/common/output/print.ts'
import { counted } from '#shared/numbers.ts'
import { withLineEnds } from '#shared/tools/reports/chunks.ts'
import { type JunitCase, writeJunit } from '#shared/tools/reports/junit.ts'
import type { Row } from './compare.ts'
import type { TestRun } from './run.ts'

export interface Totals {
  passed: number
  failed: number
  /** Rows that passed only because the policy does not match the resource. */
  excluded: number
  /** Tests that could not be run. */
  errors: number
  /** Tests that are about other kinds of policies only. */
  skipped: number
}

export function countTotals(tests: readonly TestRun[]): Totals {
  const rows = tests.flatMap((test) => test.rows)
  return {
    passed: rows.filter(({ ok }) => ok).length,
    failed: rows.filter(({ ok }) => !ok).length,
    excluded: rows.filter(({ ok, got }) => ok && got === 'excluded').length,
    errors: tests.filter(({ error }) => error !== undefined).length,
    skipped: tests.filter(({ rows: own, error }) => own.length === 0 && error === undefined).length,
  }
}

/** Text output: a line per row, with the reason for each mismatch. */
export function formatTests(io: Io, tests: readonly TestRun[]): string {
  const { bold, dim, red } = io.colors
  const parts = tests.map(({ title, file, rows, others, error, faults: errors = [] }) => {
    const head = `${bold(title)} ${dim(file)}\n`
    const wrong = error === undefined ? '' : `  ${red('error')} ${error}\n${listErrors(errors)}`
    const left =
      others > 0 ? dim(`  ${counted(others, 'result')} of other policies left out\n`) : ''
    return `${head}${table(io, rows)}${left}${wrong}`
  })
  return `${parts.join('\n')}\n${totalText(io, tests)}`
}

function table(io: Io, rows: readonly Row[]): string {
  const { green, red, yellow, dim } = io.colors
  const widths = [rows.map(({ policy }) => policy), rows.map(({ resource }) => resource)].map(
    (texts) => Math.max(0, ...texts.map(({ length }) => length)),
  )
  const [policyWidth = 0, resourceWidth = 0] = widths
  return rows
    .map(({ policy, resource, expected, got, ok, message }) => {
      const mark = ok ? green('✓') : red('✗')
      const result = got === expected ? got : `${ok ? yellow(got) : red(got)}, expected ${expected}`
      const why = ok ? '' : dim(`\n      ${message}`)
      return `  ${mark} ${policy.padEnd(policyWidth)}  ${resource.padEnd(resourceWidth)}  ${result}${why}\n`
    })
    .join('')
}

function totalText(io: Io, tests: readonly TestRun[]): string {
  const { green, red } = io.colors
  const { passed, failed, excluded, errors, skipped } = countTotals(tests)
  const without =
    excluded > 0 ? ` (${excluded} only because the policy does not match the resource)` : ''
  const parts = [
    green(`${passed} passed`) + without,
    failed > 0 ? red(`${failed} failed`) : '0 failed',
    ...(errors > 0 ? [red(`${counted(errors, 'test')} could not be run`)] : []),
    ...(skipped > 0 ? [`${counted(skipped, 'test')} of other policies left out`] : []),
  ]
  return `${counted(tests.length, 'test')}: ${parts.join(', ')}\n`
}

/** The tests as JUnit XML: a suite for each test file, a case for each row. */
export function toJunit(tests: readonly TestRun[]): string {
  const suites = tests.map(({ title, file, rows, error }) => {
    const cases = rows.map(toCase)
    if (error !== undefined)
      cases.push({ classname: title, name: 'run', result: { element: 'error', message: error } })
    return { name: title, attributes: { file }, cases: () => cases }
  })
  return [...withLineEnds(writeJunit({ suites }))].join('')
}

function toCase({ policy, resource, expected, got, ok, message }: Row): JunitCase {
  const mismatch = `expected ${expected}, got ${got}: ${message}`
  return {
    classname: policy,
    name: `${resource} ${expected}`,
    result: ok ? undefined : { element: 'failure', message: mismatch },
  }
}
