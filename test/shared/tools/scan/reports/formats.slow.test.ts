import { describe, expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { REPORT_CHUNK_CHARS } from '#shared/tools/reports/chunks.ts'
import { REPORT_FORMATS, type ReportFormat } from '#shared/tools/scan/reports/formats.ts'
import { MAX_MARKDOWN_CHARS } from '#shared/tools/scan/reports/markdown.ts'
import { elementsOf, errorsOfReport } from '#test/cli/commands/report-schemas.ts'
import {
  BY_USER,
  chunksOf,
  mixed,
  multiplied,
  NO_LATEST,
  NO_PRIVILEGE,
  PRIVILEGED,
  pod,
  rendered,
  SUPPRESSION,
  sample,
  tainted,
  UNUSED,
} from './samples.ts'

const TAINT =
  '::error::a\n::error::b\r##[error]\u001b[31m\0\u009b\u202e\u2028\ud800\uffff%0A,"]]>&`|</script><marquee>@all '
const everything = await mixed()
const hostile = tainted(everything, TAINT)
const documentsOf = (yaml: string) =>
  parseAllDocuments(yaml, { version: '1.1' }).map((each) => each.toJS())

const RED: Record<ReportFormat, RegExp> = {
  text: /^(Failed|Incomplete): /m,
  json: /"outcome":"(failed|incomplete)"/,
  sarif: /"executionSuccessful":false|"ruleIndex":\d+,"level":"error"/,
  junit: /<(failure|error) /,
  github: /^::error /m,
  policyreport: /^ {2}(fail|error): [1-9]/m,
  markdown: /^## ❌/,
  html: /class="verdict (failed|undecided)"/,
}

test.each([
  ['a pass', false, pod('a'), [NO_PRIVILEGE, UNUSED], {}],
  ['a warning', false, pod('a'), NO_LATEST, {}],
  ['a suppressed failure', false, SUPPRESSION + pod('a', PRIVILEGED), [NO_PRIVILEGE], {}],
  ['a failure', true, pod('a', PRIVILEGED), [NO_PRIVILEGE], {}],
  ['an unknown', true, pod('a'), [BY_USER], {}],
  ['no objects', true, '', [NO_PRIVILEGE], {}],
  ['a warning that fails', true, pod('a'), NO_LATEST, { failsOnWarnings: true }],
  ['a notice that fails', true, pod('a'), [NO_PRIVILEGE, UNUSED], { isStrict: true }],
])(
  'for %s every format is red: %s, also if the object is not listed',
  async (_, isRed, text, policies, more) => {
    const { files, report: whole } = await sample(text, policies, more)
    expect(whole.exitCode !== 0).toBe(isRed)
    for (const report of [whole, { ...whole, objects: [], unlisted: 1 }]) {
      for (const format of REPORT_FORMATS) {
        expect(RED[format].test(await rendered(format, { files, report })), format).toBe(isRed)
      }
      if (isRed) expect(await rendered('text', { files, report }, { detail: 'quiet' })).not.toBe('')
    }
  },
)

describe.each(REPORT_FORMATS)('%s', (format) => {
  test('has the same summary as the others', async () => {
    expect(await rendered(format, everything)).toContain(
      'Incomplete: 1 input error, 1 failure, 3 undecided checks, 3 warnings, 1 waived finding (exit code 2).',
    )
  })

  test('lets no name or message steer a terminal or a CI runner', async () => {
    for (const detail of ['quiet', 'verbose'] as const) {
      const text = await rendered(format, hostile, { detail })
      expect(text).not.toMatch(/(?!\n)[\p{Cc}\p{Cs}\u202e\u2028\uffff]|##\[|^\s*::error::/mu)
    }
  })

  test('comes in bounded chunks of whole lines', async () => {
    const chunks = await chunksOf(format, multiplied(everything, 100))
    expect(
      chunks.filter((chunk) => chunk.length > 2.5 * REPORT_CHUNK_CHARS || !chunk.endsWith('\n')),
    ).toEqual([])
  })
})

test('JSON holds the report unchanged, and field paths also as text', async () => {
  const json = JSON.parse(await rendered('json', hostile))
  const { exitCode, files, objects, policies, counts, faults, notices } = hostile.report
  expect(json).toMatchObject({
    schemaVersion: 1,
    exitCode,
    files,
    objects,
    policies,
    counts,
    faults,
    notices,
  })
  expect(json.summary.findings).toEqual({ fail: 1, unknown: 3, warn: 3, waived: 1, fixable: 1 })
  expect(JSON.stringify(json.objects[0])).toContain('"field":"spec.containers[0].image"')
})

describe.each([
  ['plain', everything],
  ['hostile', hostile],
])('with %s names', (_, scan) => {
  test('JUnit is well-formed, and counts bad input and unknowns as errors', async () => {
    const elements = elementsOf(await rendered('junit', scan))
    const count = (tag: string) => elements.filter(({ name }) => name === tag).length
    expect(elements[0]!.attributes).toMatchObject({
      tests: '13',
      failures: '1',
      errors: '4',
      skipped: '4',
    })
    expect(['testcase', 'failure', 'error', 'skipped'].map(count)).toEqual([13, 1, 4, 4])
  })

  test('PolicyReports fit their CRDs, and add up to the counts', async () => {
    const documents = documentsOf(await rendered('policyreport', scan))
    const sum = (status: string) =>
      documents.reduce((total, { summary }) => total + summary[status], 0)
    expect(documents.flatMap((each) => errorsOfReport('policyreport', each))).toEqual([])
    expect(['pass', 'fail', 'warn', 'error', 'skip'].map(sum)).toEqual([1, 1, 3, 4, 4])
  })
})

test('two objects of one name keep their own test cases and PolicyReports', async () => {
  const scan = await sample(`${pod('a')}---\n${pod('a', PRIVILEGED)}`, [NO_PRIVILEGE])
  const documents = documentsOf(await rendered('policyreport', scan))
  expect(documents.map(({ kind }) => kind)).toEqual([
    'ClusterPolicyReport',
    'PolicyReport',
    'PolicyReport',
  ])
  expect(new Set(documents.map(({ metadata }) => metadata.name)).size).toBe(3)
  expect(await rendered('junit', scan)).toContain('name="Pod shop/a #2: no-privilege (C-0057)"')
})

test('a workflow command escapes its properties and its message', async () => {
  const scan = await sample({ 'a,b:%.yaml': pod('a', PRIVILEGED) }, [NO_PRIVILEGE])
  expect((await rendered('github', scan)).split('\n')[0]).toBe(
    '::error file=a%2Cb%3A%25.yaml,line=9,col=9,endColumn=25,title=no-privilege (C-0057)::a,b:%25.yaml:9:9: Pod shop/a: containers must not be privileged%0Afix: set spec.containers[0].securityContext.privileged to false',
  )
})

test('markup stays within code spans in Markdown, and is escaped in HTML', async () => {
  expect((await rendered('markdown', hostile)).replaceAll(/`[^`\n]+`/g, '')).not.toMatch(
    /marquee|@all|`/,
  )
  expect(await rendered('html', hostile)).not.toMatch(/<marquee|<a /)
})

test.each([
  ['plain', everything],
  ['long', tainted(everything, '\0'.repeat(300))],
])('Markdown with %s names is bounded, and says what it cut', async (_, scan) => {
  const { files, report } = multiplied(scan, 1000)
  // Each finding gets a check, and so a cause, of its own.
  const objects = report.objects.map((object) => ({
    ...object,
    findings: object.findings.map((each) => ({ ...each, check: object.name })),
  }))
  const text = await rendered('markdown', { files, report: { ...report, objects } })
  expect(text.length).toBeLessThanOrEqual(MAX_MARKDOWN_CHARS)
  for (const [title, total] of [
    ['Failures', 1000],
    ['Warnings', 3000],
  ] as const) {
    const section = text.split('<summary>').find((part) => part.startsWith(title))!
    const cut = Number(/_([\d,]+) more did not fit/.exec(section)![1]!.replace(',', ''))
    expect(section.match(/^- /gm)).toHaveLength(total - cut)
  }
})

test.each(REPORT_FORMATS)("%s names Helm's template", async (format) => {
  const text = `# Source: shop/templates/web.yaml\n${pod('a', PRIVILEGED)}`
  expect(await rendered(format, await sample(text, [NO_PRIVILEGE]))).toContain('templates/web.yaml')
})
