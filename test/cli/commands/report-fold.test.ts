import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { renderCsv } from '#cli/commands/report/csv.ts'
import { buildReportDocuments } from '#cli/commands/report/documents.ts'
import type { FoldOptions } from '#cli/commands/report/fold.ts'
import { renderJunit } from '#cli/commands/report/junit.ts'
import { renderSarif } from '#cli/commands/report/sarif.ts'
import type { PolicyEvent } from '#shared/events/event.ts'
import { eventWith } from '#test/fakes/sink.ts'
import { at, fail, folded, rows, web } from './report-events.ts'
import { readBytes } from './report-logs.ts'
import { errorsOfReport } from './report-schemas.ts'

describe('image reviews, which have neither name nor operation', () => {
  const review = (images: readonly string[], more: Partial<PolicyEvent> = {}): PolicyEvent => ({
    ...eventWith(),
    phase: 'image-review',
    operation: undefined,
    resource: {
      group: 'imagepolicy.k8s.io',
      version: 'v1alpha1',
      resource: 'imagereviews',
      kind: 'ImageReview',
      namespace: 'shop',
    },
    images: images.map((image) => ({ image, verifiedBy: [] })),
    ...more,
  })

  test('are read from a log, and are one result for the same images', async () => {
    const lines = [
      review(['b:1', 'a:1'], { time: at(1), ...fail }),
      review(['a:1', 'b:1', 'a:1'], { time: at(2) }),
      review(['a:1'], { time: at(1), ...fail }),
      review(['a:1'], { time: at(3), cluster: 'dev' }),
    ].map((event) => JSON.stringify(event))
    const { events } = await readBytes(lines.join('\n'))
    expect(rows(events)).toEqual([
      ['dev', 'signed', 'pass'],
      ['prod', 'signed', 'fail'],
      ['prod', 'signed', 'pass'],
    ])
  })

  test('are in reports that Kubernetes takes, told by their images', () => {
    const many = ['f', 'e', 'd', 'c', 'b', 'a'].map((name) => `${name}:1`)
    const results = folded([review(['a:1', 'b:1'], fail), review(many)])
    for (const api of ['policyreport', 'openreports'] as const) {
      const documents = [...buildReportDocuments(api, results)].flatMap((text) =>
        parseAllDocuments(text).map((document) => document.toJS()),
      )
      expect(documents.flatMap((document) => errorsOfReport(api, document))).toEqual([])
      expect(documents.map(({ scope }) => [scope.kind, scope.name])).toEqual([
        ['ImageReview', 'a:1, b:1'],
        ['ImageReview', 'a:1, b:1, c:1, d:1, e:1 and 1 more'],
      ])
      expect(documents[0].results[0].properties).not.toHaveProperty('countersign.dev/operation')
    }
    expect([...renderCsv(results)].slice(1, 3).map((line) => line.split(',').slice(1, 4))).toEqual([
      ['prod', 'shop', 'ImageReview'],
      ['prod', 'shop', 'ImageReview'],
    ])
    expect([...renderJunit(results)].join('')).toContain('prod/shop/ImageReview/a:1, b:1')
    expect([...renderSarif(results)].join('')).toContain('prod/shop/ImageReview/a:1, b:1')
  })
})

describe('folding', () => {
  const passed = eventWith({ time: at(2) })
  const failed = eventWith({ ...fail, time: at(1) })

  test.each<[string, PolicyEvent[], string[][]]>([
    ['the last decision counts', [failed, passed], [['prod', 'signed', 'pass']]],
    ['in whichever order they come', [passed, failed], [['prod', 'signed', 'pass']]],
    [
      'whatever images it is about',
      [failed, { ...passed, images: [{ image: 'other:2', verifiedBy: [] }] }],
      [['prod', 'signed', 'pass']],
    ],
    [
      'other clusters, policies and resources have their own',
      [
        failed,
        { ...passed, cluster: 'dev' },
        { ...passed, policy: 'shop/signed' },
        { ...passed, resource: { ...web, name: 'api' } },
      ],
      [
        ['dev', 'signed', 'pass'],
        ['prod', 'signed', 'pass'],
        ['prod', 'shop/signed', 'pass'],
        ['prod', 'signed', 'fail'],
      ],
    ],
    [
      'a subresource is not its resource',
      [failed, { ...passed, resource: { ...web, subresource: 'scale' } }],
      [
        ['prod', 'signed', 'fail'],
        ['prod', 'signed', 'pass'],
      ],
    ],
    [
      'dry runs are no decisions',
      [failed, { ...passed, dryRun: true }],
      [['prod', 'signed', 'fail']],
    ],
    [
      'the mutate phase decides nothing',
      [failed, { ...passed, phase: 'mutate' }],
      [['prod', 'signed', 'fail']],
    ],
    ['what was deleted is gone', [failed, { ...passed, operation: 'DELETE' }], []],
    [
      'what could not be deleted is not',
      [passed, eventWith({ ...fail, operation: 'DELETE', time: at(3) })],
      [['prod', 'signed', 'pass']],
    ],
    [
      'what was made again is there again',
      [{ ...passed, operation: 'DELETE' }, eventWith({ ...fail, time: at(3) })],
      [['prod', 'signed', 'fail']],
    ],
  ])('%s', (_, events, expected) => {
    expect(rows(events)).toEqual(expected)
  })

  test('a controller that is refused again and again is one resource, until it gets in', () => {
    const pod = (name: string) => ({ ...web, kind: 'Pod', generateName: 'web-', name })
    const refused = ['a', 'b', 'c'].map((name, minute) =>
      eventWith({ ...fail, time: at(minute), resource: pod(`web-${name}`) }),
    )
    const results = folded(refused)
    expect(results).toHaveLength(1)
    expect(results[0]?.time).toBe(at(2))
    const admitted = eventWith({ time: at(5), resource: pod('web-d') })
    expect(rows([...refused, admitted])).toEqual([['prod', 'signed', 'pass']])
    expect(rows([admitted, ...refused])).toEqual([['prod', 'signed', 'pass']])
  })

  test.each<[string, FoldOptions, string[]]>([
    ['clusters', { clusters: ['dev'] }, ['dev signed']],
    [
      'names of policies',
      { policies: ['signed'] },
      ['dev signed', 'prod shop/signed', 'prod signed'],
    ],
    ['keys of policies', { policies: ['shop/signed'] }, ['prod shop/signed']],
    ['a time', { since: Date.parse(at(2)) }, ['dev signed', 'prod other', 'prod shop/signed']],
    ['what was admitted', { admittedOnly: true }, ['dev signed', 'prod other', 'prod shop/signed']],
  ])('takes %s', (_, options, expected) => {
    const events = [
      failed,
      { ...passed, cluster: 'dev' },
      { ...passed, policy: 'shop/signed' },
      { ...passed, policy: 'other' },
    ]
    const found = folded(events, options).map(({ cluster, policy }) => `${cluster} ${policy}`)
    expect(found).toEqual(expected)
  })

  test('is the same whatever the order of the events', async () => {
    const event = fc.record({
      minute: fc.integer({ min: 0, max: 59 }),
      name: fc.constantFrom('a', 'b'),
      operation: fc.constantFrom('CREATE', 'UPDATE', 'DELETE'),
      verdict: fc.constantFrom('allow', 'deny'),
    })
    await fc.assert(
      fc.property(
        fc.uniqueArray(event, { selector: ({ minute }) => minute, maxLength: 12 }),
        (all) => {
          const events = all.map(({ minute, name, operation, verdict }) =>
            eventWith({ time: at(minute), operation, verdict, resource: { ...web, name } }),
          )
          expect(folded(events)).toEqual(folded(events.toReversed()))
        },
      ),
    )
  })

  test('past its bound it stops instead of leaving something out', () => {
    const events = ['a', 'b', 'c'].map((policy) => eventWith({ policy }))
    expect(folded(events, { maxResults: 3 })).toHaveLength(3)
    expect(() => folded(events, { maxResults: 2 })).toThrow('more than 2 results')
  })
})
