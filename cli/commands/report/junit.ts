import { junitText } from '#shared/reports/escape.ts'
import { messageOf } from './documents.ts'
import { type Result, summaryOf } from './fold.ts'
import { reasonLines } from './reasons.ts'
import { resourceText } from './text.ts'

/**
 * JUnit XML: a suite per policy and cluster, a case per resource. Warnings are failures too,
 * distinguished by their `type`.
 */
export function* junitLines(results: readonly Result[]): Generator<string> {
  const { fail, warn, error, skip } = summaryOf(results)
  yield '<?xml version="1.0" encoding="UTF-8"?>\n'
  yield `<testsuites name="countersign" tests="${results.length}" failures="${fail + warn}" errors="${error}" skipped="${skip}">\n`
  for (const [name, suite] of suitesOf(results)) yield* suiteLines(name, suite)
  yield '</testsuites>\n'
}

function suitesOf(results: readonly Result[]): Map<string, Result[]> {
  const suites = new Map<string, Result[]>()
  for (const result of results) {
    const name = `${result.cluster}/${result.policy}`
    const suite = suites.get(name)
    if (suite === undefined) suites.set(name, [result])
    else suite.push(result)
  }
  return suites
}

function* suiteLines(name: string, results: readonly Result[]): Generator<string> {
  const { fail, warn, error, skip } = summaryOf(results)
  const counts = `tests="${results.length}" failures="${fail + warn}" errors="${error}" skipped="${skip}"`
  yield `  <testsuite name="${junitText(name)}" ${counts}>\n`
  for (const result of results) {
    const { policy, ms, time } = result
    const start = `    <testcase classname="${junitText(policy)}" name="${junitText(resourceText(result))}" time="${Math.max(0, ms) / 1000}" timestamp="${junitText(time)}"`
    const inner = innerOf(result)
    yield inner === '' ? `${start}/>\n` : `${start}>\n      ${inner}\n    </testcase>\n`
  }
  yield '  </testsuite>\n'
}

function innerOf(result: Result): string {
  const message = junitText(messageOf(result))
  const lines = [...result.images.map(({ image }) => image), ...reasonLines(result)]
  const body = lines.map(junitText).join('\n')
  switch (result.status) {
    case 'pass':
      return ''
    case 'skip':
      return `<skipped message="${message}"/>`
    case 'error':
      return `<error type="${result.action}" message="${message}">${body}</error>`
    case 'fail':
    case 'warn':
      return `<failure type="${result.action}" message="${message}">${body}</failure>`
  }
}
