import { stripVTControlCharacters } from 'node:util'
import { describe, expect, test } from 'vitest'
import type { ScanInput } from '#shared/tools/scan/input.ts'
import { formatBaseline } from '#shared/tools/scan/suppressions/baseline.ts'
import { binding } from '../scanned.ts'
import { check, NO_LATEST, NO_PRIVILEGE, PRIVILEGED, pod, rendered, sample } from './samples.ts'

const times = <Item>(count: number, create: (index: number) => Item) =>
  Array.from({ length: count }, (_, index) => create(index))
const joined = (count: number, create: (index: number) => string) =>
  times(count, create).join('---\n')
const pods = (count: number) => joined(count, (index) => pod(`p${index}`, '', `team-${index}`))
const application = (index: number) => `apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: app-${index}
  namespace: argocd-${index}
  finalizers: [resources-finalizer.argocd.argoproj.io]
`
const clusterPolicy = (index: number) => `apiVersion: kyverno.io/v1
kind: ClusterPolicy
metadata: {name: legacy-${index}}
`
const warning = (index: number) => [
  check(`w${index}`, 'false', `advice ${index}`),
  binding(`w${index}`, { validationActions: ['Warn'] }),
]
const control = (index: number) => ({
  ...check(`c${index}`, 'false', 'no'),
  metadata: { name: `c${index}`, labels: { controlId: `C-${index}` } },
})
const countExcerpts = (text: string) => text.match(/\| +\^+$/gm)?.length ?? 0

describe('a scan that passes', async () => {
  const texts = {
    'pods.yaml': pods(8),
    'apps.yaml': joined(75, application),
    'legacy.yaml': joined(20, clusterPolicy),
  }
  const policies = [
    ...times(12, warning).flat(),
    ...times(20, control),
    ...times(8, (index) => check(`idle-${index}`, 'true', 'no', 'services')),
  ]
  const { report } = await sample(texts, policies, { isForBaseline: true })
  const failures = report.objects.map((object) => ({
    ...object,
    findings: object.findings.filter(({ verdict }) => verdict === 'fail'),
  }))
  const more: Partial<ScanInput> = {
    baseline: { name: 'baseline.json', text: formatBaseline({ ...report, objects: failures }) },
    notices: [
      ...times(8, (index) => ({
        type: 'info' as const,
        message: `remark ${index}`,
        place: { file: 'pods.yaml', line: 1, column: 1 },
      })),
      { type: 'info', message: 'wrote a file' },
    ],
  }
  const scan = await sample(texts, policies, more)
  const text = await rendered('text', scan, { columns: 100 })

  test('fits on a screen', () => {
    expect(scan.report.exitCode).toBe(0)
    expect(text.trimEnd().split('\n').length).toBeLessThanOrEqual(50)
  })

  test.each([
    /API server: 75 findings\n.*resources-finalizer/,
    /Workloads: 8 judged, 75 not judged \(75 releases without --render\)/,
    /… 19 more policies that were not evaluated \(--verbose\)/,
    /… 19 more controls that are waived, undecided or skipped \(--verbose\)/,
    /… \d+ more causes \(--verbose\)/,
    /note wrote a file/,
    /171 warnings, 160 waived findings/,
  ])('still says %s', (pattern) => {
    expect(text).toMatch(pattern)
  })

  test.each([
    ['text', 'verbose'],
    ['json', 'normal'],
    ['sarif', 'normal'],
  ] as const)('has everything as %s when %s', async (format, detail) => {
    const whole = await rendered(format, scan, { detail })
    for (const last of ['app-74', 'legacy-19', 'advice 11', 'idle-7', 'remark 7'])
      expect(whole).toContain(last)
  })

  test('shows as much with colour as without', async () => {
    const coloured = await rendered('text', scan, { columns: 100, hasColor: true })
    expect(stripVTControlCharacters(coloured)).toBe(text)
  })

  test('names its only warning if the excerpt does not fit', async () => {
    const texts = { 'a.yaml': pod('a'), 'legacy.yaml': joined(60, clusterPolicy) }
    const short = await rendered('text', await sample(texts, NO_LATEST))
    expect(countExcerpts(short)).toBe(0)
    expect(short).toContain('warn no-latest: 1 finding\n        pin the tag\n')
  })
})

test.each([
  ['two warnings', 2, pods(2), {}],
  ['six warnings', 0, pods(6), {}],
  ['six warnings under --fail-on-warn', 6, pods(6), { failsOnWarnings: true }],
  ['a failure and five warnings', 6, `${pods(4)}---\n${pod('a', PRIVILEGED)}`, {}],
  ['a failure and six warnings', 1, `${pods(5)}---\n${pod('a', PRIVILEGED)}`, {}],
])('%s give %i excerpts', async (_, count, text, more) => {
  const scan = await sample(text, [NO_PRIVILEGE, ...NO_LATEST], more)
  expect(countExcerpts(await rendered('text', scan))).toBe(count)
})

test('the rest of a list of notices is counted by place, not by message', async () => {
  const notices = times(30, (index) => ({
    type: 'not-judged' as const,
    message: `reason ${Math.min(index, 6)}`,
    place: { file: `${index}.yaml`, line: 1, column: 1 },
  }))
  const text = await rendered('text', await sample(pod('a'), [NO_PRIVILEGE], { notices }))
  expect(text).toContain('… 25 more notes on what was not judged (--verbose)')
})
