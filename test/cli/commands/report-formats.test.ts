import { describe, expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { renderCsv } from '#cli/commands/report/csv.ts'
import { buildReportDocuments } from '#cli/commands/report/documents.ts'
import { renderJunit } from '#cli/commands/report/junit.ts'
import { renderSarif } from '#cli/commands/report/sarif.ts'
import type { PolicyEvent } from '#shared/events/event.ts'
import { eventWith } from '#test/fakes/sink.ts'
import { at, fail, folded, HOSTILE, hostile, node, web } from './report-events.ts'
import { documentsOf } from './report-formats-setup.ts'
import { elementsOf, errorsOfReport } from './report-schemas.ts'

describe('PolicyReports and OpenReports', () => {
  test('are one for every resource, in its namespace or the cluster', () => {
    const namespaces = { group: '', version: 'v1', resource: 'namespaces', kind: 'Namespace' }
    const events = [
      eventWith({ time: at(1), resource: { ...web, uid: 'u-1' } }),
      eventWith({ ...fail, policy: 'other', resource: { ...web, uid: 'u-1' } }),
      eventWith({ resource: { ...namespaces, name: 'shop', namespace: 'shop' } }),
    ]
    const { documents } = documentsOf('policyreport', events)
    expect(documents.map(({ kind, scope }) => [kind, scope])).toEqual(
      [
        [
          'PolicyReport',
          { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web', namespace: 'shop' },
        ],
        ['ClusterPolicyReport', { apiVersion: 'v1', kind: 'Namespace', name: 'shop' }],
      ].map((row) => row),
    )
    expect(documents[0].summary).toEqual({ pass: 1, fail: 1, warn: 0, error: 0, skip: 0 })
  })

  test('keep a ValidatingPolicy apart from the image policy of its name', () => {
    const validating = { policyKind: 'ValidatingPolicy', validationIndex: 0 } as const
    const events = [eventWith(fail), eventWith({ ...fail, ...validating, images: [] })]
    expect(documentsOf('openreports', events).documents[0].results).toMatchObject([
      { source: 'KyvernoImageValidatingPolicy' },
      { source: 'KyvernoValidatingPolicy', properties: { 'cel.validationIndex': '0' } },
    ])
    const [{ results }] = JSON.parse([...renderSarif(folded(events))].join('')).runs
    expect(results).toMatchObject([{ ruleId: 'signed' }, { ruleId: 'vpol/signed' }])
  })

  test.each([
    ['High', 'high'],
    ['urgent', undefined],
  ])('have the category, and for the severity %s the value %s', (severity, written) => {
    const { documents } = documentsOf('openreports', [eventWith({ category: 'Images', severity })])
    const [result] = documents[0].results
    expect([result.category, result.severity]).toEqual(['Images', written])
  })

  test('say what Kyverno says', () => {
    const skip = eventWith({
      time: at(1),
      status: 'skip',
      rule: 'exception',
      message: 'rule is skipped due to policy exception: ops/legacy',
      exceptions: ['ops/legacy', 'ops/other'],
      properties: { label: 'prod' },
      resource: { ...web, uid: 'u-1' },
    })
    const { documents } = documentsOf('policyreport', [skip])
    expect(documents).toEqual([
      {
        apiVersion: 'wgpolicyk8s.io/v1alpha2',
        kind: 'PolicyReport',
        metadata: {
          name: expect.stringMatching(/^countersign-[0-9a-f]{32}$/),
          namespace: 'shop',
          labels: {
            'app.kubernetes.io/managed-by': 'countersign',
            'countersign.dev/cluster': 'prod',
          },
          ownerReferences: [{ apiVersion: 'apps/v1', kind: 'Deployment', name: 'web', uid: 'u-1' }],
        },
        scope: {
          apiVersion: 'apps/v1',
          kind: 'Deployment',
          name: 'web',
          namespace: 'shop',
          uid: 'u-1',
        },
        summary: { pass: 0, fail: 0, warn: 0, error: 0, skip: 1 },
        results: [
          {
            source: 'KyvernoImageValidatingPolicy',
            policy: 'signed',
            rule: 'exception',
            result: 'skip',
            scored: true,
            message: 'rule is skipped due to policy exception: ops/legacy',
            timestamp: { seconds: Date.parse(at(1)) / 1000 - 0.5, nanos: 500_000_000 },
            properties: {
              label: 'prod',
              process: 'admission review',
              exceptions: 'ops/legacy,ops/other',
              'countersign.dev/action': 'allow',
              'countersign.dev/operation': 'CREATE',
              'countersign.dev/verdict': 'allow',
              'countersign.dev/images': 'registry.example.com/web:1',
              'countersign.dev/verified-by': 'release',
              'countersign.dev/review-uid': skip.uid,
            },
          },
        ],
      },
    ])
  })

  test.each(['policyreport', 'openreports'] as const)(
    'fit the schema of %s, whatever is in them',
    (api) => {
      const events = [
        ...hostile,
        eventWith({ policy: 'warned', status: 'warn', action: 'warn' }),
        eventWith({ cluster: 'not a label!', images: [] }),
        eventWith({ resource: node }),
      ]
      const { text, documents } = documentsOf(api, events)
      expect(documents.flatMap((document) => errorsOfReport(api, document))).toEqual([])
      expect(text).not.toMatch(/^[\s-]*(?:[\w./-]+: )?[&*]\w/m)
      const said = documents.flatMap(({ results }) =>
        results.map((r: { message: string }) => r.message),
      )
      expect(said).toEqual(
        expect.arrayContaining(HOSTILE.map((each) => each.replace('\ud800', '\ufffd'))),
      )
    },
  )

  test('are read alike by YAML 1.1, which Kubernetes reads', () => {
    const words = [
      'yes',
      'on',
      'off',
      'n',
      '1_000',
      '12:30',
      '0x1f',
      '1e3',
      '~',
      '0o7',
      '.inf',
      '017',
    ]
    const events = words.map((message, index) =>
      eventWith({ policy: `p${index}`, message, ...{ status: 'fail' } }),
    )
    const text = [...buildReportDocuments('policyreport', folded(events))].join('')
    const [document] = parseAllDocuments(text, { version: '1.1' })
    const { results } = (document?.toJS() ?? {}) as { results: { message: unknown }[] }
    expect(new Set(results.map(({ message }) => message))).toEqual(new Set(words))
    expect(text).not.toContain('%YAML')
  })

  test('keep our properties where an audit annotation has the same name', () => {
    const properties = { process: 'theirs', exceptions: 'theirs' }
    const { text } = documentsOf('policyreport', [eventWith({ properties })])
    const [document] = parseAllDocuments(text)
    expect(document?.errors).toEqual([])
    expect(document?.toJS().results[0].properties).toMatchObject({
      process: 'admission review',
      exceptions: 'theirs',
    })
  })

  test('have names that follow from cluster and resource alone', () => {
    const nameOf = (more: Partial<PolicyEvent>) =>
      documentsOf('policyreport', [eventWith(more)]).documents[0].metadata.name
    expect(nameOf({ policy: 'a' })).toBe(nameOf({ policy: 'b', ...fail, uid: 'other' }))
    expect(nameOf({})).not.toBe(nameOf({ cluster: 'dev' }))
    expect(nameOf({})).not.toBe(nameOf({ resource: { ...web, name: 'api' } }))
  })

  test('belong to no resource that was refused', () => {
    const { documents } = documentsOf('openreports', [
      eventWith({ ...fail, resource: { ...web, uid: 'u-1' } }),
    ])
    expect(documents[0].metadata.ownerReferences).toBeUndefined()
    expect(documents[0].scope.uid).toBeUndefined()
  })
})

describe('other formats', () => {
  test('CSV has a row for every image, and no cell that a spreadsheet would run', () => {
    const lines = [...renderCsv(folded([eventWith({ images: [] }), ...hostile]))]
    const table = parseCsv(lines.join(''))
    expect(new Set(table.map((row) => row.length))).toEqual(new Set([19]))
    expect(table).toHaveLength(2 + HOSTILE.length)
    for (const cell of table.flat()) expect(cell).not.toMatch(/^[\s\0]*[=+\-@|%\t\r]/)
    const column = table[0]?.indexOf('message') ?? -1
    const messages = table.slice(1).map((row) => row[column])
    expect(messages).toContain('a"b,c d')
    expect(messages).toContain(`'${HOSTILE[0]}`)
  })

  test('JUnit is well-formed and counts what it holds', () => {
    const events = [
      ...hostile,
      eventWith(),
      eventWith({ policy: 'e', status: 'error', action: 'deny', message: 'x' }),
      eventWith({ policy: 's', status: 'skip', message: 'x' }),
      eventWith({ policy: 'w', status: 'warn', action: 'warn', message: 'x' }),
    ]
    const text = [...renderJunit(folded(events))].join('')
    const elements = elementsOf(text)
    const count = (name: string) => elements.filter((element) => element.name === name).length
    expect(elements[0]).toMatchObject({
      name: 'testsuites',
      attributes: {
        tests: String(events.length),
        failures: String(HOSTILE.length + 1),
        errors: '1',
        skipped: '1',
      },
    })
    expect([count('testcase'), count('failure'), count('error'), count('skipped')]).toEqual([
      events.length,
      HOSTILE.length + 1,
      1,
      1,
    ])
    const messages = elements.flatMap(({ attributes }) => attributes.message ?? [])
    expect(messages).toContain('a"b,c d')
    expect(messages).toContain(']]><x>&amp;</testcase>\\u0000\\u001b[31m\\ud800')
  })

  test('SARIF has a rule for every policy, and a result with a place for every finding', () => {
    const events = [
      eventWith(),
      eventWith({ ...fail, policy: 'denied' }),
      eventWith({ ...fail, policy: 'audited', action: 'audit', verdict: 'allow' }),
      eventWith({ ...fail, policy: 'from-before', verdict: 'allow' }),
      eventWith({ policy: 'skipped', status: 'skip' }),
      ...hostile,
    ]
    const log = JSON.parse([...renderSarif(folded(events))].join(''))
    const [run] = log.runs
    expect(log.version).toBe('2.1.0')
    const levels = run.results
      .slice(0, 0)
      .concat(run.results.filter(({ ruleId }: { ruleId: string }) => !ruleId.startsWith('p')))
    expect(
      levels.map(({ ruleId, kind, level }: Record<string, string>) => [ruleId, kind, level]),
    ).toEqual([
      ['audited', 'fail', 'warning'],
      ['denied', 'fail', 'error'],
      ['from-before', 'fail', 'warning'],
    ])
    for (const result of run.results) {
      expect(run.tool.driver.rules[result.ruleIndex].id).toBe(result.ruleId)
      expect(result.message.text).not.toBe('')
      const { uri } = result.locations[0].physicalLocation.artifactLocation
      expect(uri).toMatch(/^([A-Za-z0-9\-._~!*'()]|%[0-9A-F]{2}|\/)+$/)
    }
    expect(
      new Set(
        run.results.map((r: { partialFingerprints: object }) =>
          JSON.stringify(r.partialFingerprints),
        ),
      ).size,
    ).toBe(run.results.length)
  })
})

/** Rows of RFC 4180. */
function parseCsv(text: string): string[][] {
  const table: string[][] = [[]]
  const cell = /(?:"((?:[^"]|"")*)"|([^",\r\n]*))(,|\r\n|$)/gy
  for (const [whole, quoted, bare = '', end] of text.matchAll(cell)) {
    if (whole === '') break
    table.at(-1)?.push(quoted?.replaceAll('""', '"') ?? bare)
    if (end === '\r\n') table.push([])
  }
  return table.filter((row) => row.length > 0)
}
