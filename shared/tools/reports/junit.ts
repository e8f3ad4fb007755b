import { printable } from '../../text.ts'
import { escapeHtml } from './html/template.ts'

/** Attributes in the order in which they are written. Undefined ones are left out. */
type Attributes = Readonly<Record<string, string | number | undefined>>

/** Why a case did not pass. */
export interface JunitResult {
  element: 'failure' | 'error' | 'skipped'
  type?: string
  message: string
  details?: readonly string[]
}

export interface JunitCase {
  classname: string
  name: string
  attributes?: Attributes
  /** A case without one has passed. */
  result?: JunitResult | undefined
  /** Lines of `system-out`. */
  output?: readonly string[]
}

export interface JunitSuite {
  name: string
  attributes?: Attributes
  /** Called twice, to count and to write, so that a large report need not keep its cases. */
  cases(): Iterable<JunitCase>
  /** Lines of `system-out`. */
  output?: readonly string[]
}

export interface JunitReport {
  name?: string
  attributes?: Attributes
  suites: readonly JunitSuite[]
}

const COUNTERS = { failure: 'failures', error: 'errors', skipped: 'skipped' } as const
const NO_CASES = { tests: 0, failures: 0, errors: 0, skipped: 0 }

/** Writes JUnit XML as lines without their ends. It counts the cases and escapes all text. */
export function* writeJunit({ name, attributes, suites }: JunitReport): Generator<string> {
  const total = { ...NO_CASES }
  const counts = suites.map((suite) => {
    const own = { ...NO_CASES }
    for (const { result } of suite.cases()) {
      for (const count of [own, total]) {
        count.tests++
        if (result) count[COUNTERS[result.element]]++
      }
    }
    return own
  })
  yield '<?xml version="1.0" encoding="UTF-8"?>'
  yield `<testsuites${formatAttributes({ name, ...total, ...attributes })}>`
  for (const [index, suite] of suites.entries()) {
    yield `  <testsuite${formatAttributes({ name: suite.name, ...counts[index], ...suite.attributes })}>`
    for (const each of suite.cases()) yield `    ${formatCase(each)}`
    if (suite.output)
      yield* ['    <system-out>', ...suite.output.map(escapeXml), '    </system-out>']
    yield '  </testsuite>'
  }
  yield '</testsuites>'
}

function formatCase({ classname, name, attributes, result, output }: JunitCase): string {
  let body = ''
  if (result) {
    const { element, type, message, details } = result
    body += formatElement(element, { type, message }, details && formatLines(details))
  }
  if (output) body += formatElement('system-out', {}, formatLines(output))
  return formatElement('testcase', { classname, name, ...attributes }, body || undefined)
}

function formatElement(tag: string, attributes: Attributes, body: string | undefined): string {
  const start = `<${tag}${formatAttributes(attributes)}`
  return body === undefined ? `${start}/>` : `${start}>${body}</${tag}>`
}

function formatAttributes(attributes: Attributes): string {
  let text = ''
  for (const [name, value] of Object.entries(attributes)) {
    if (value !== undefined) text += ` ${name}="${escapeXml(String(value))}"`
  }
  return text
}

function formatLines(lines: readonly string[]): string {
  return lines.map(escapeXml).join('\n')
}

/** Jenkins and GitLab attach the file that `[[ATTACHMENT|path]]` names in a test's output. */
function escapeXml(text: string): string {
  return escapeHtml(printable(text)).replaceAll('[[ATTACHMENT', '[[ ATTACHMENT')
}
