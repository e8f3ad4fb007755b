import { describe, expect, test } from 'vitest'
import { Tally } from '#cli/commands/report/html/tally.ts'
import type { PolicyEvent } from '#shared/events/event.ts'
import { eventWith } from '#test/fakes/sink.ts'
import { countersign } from '../harness.ts'
import { streamOf } from './report-logs.ts'

const AUDITED = { status: 'fail', action: 'audit' } as const
const DECISION = {
  event: 'decision',
  cluster: 'prod',
  phase: 'mutate',
  uid: 'a',
  images: [{ image: 'a.example/api:1' }],
  calls: { registry: 1 },
  ms: 77,
}
/** JSON that JavaScript cannot turn into a text or a number. */
const NO_PRIMITIVE = { toString: 1, valueOf: 1 }

function pageOf(records: readonly object[]) {
  const log = records.map((record) => `${JSON.stringify(record)}\n`).join('')
  return countersign(['report', '-o', 'html'], { input: streamOf(log) })
}

describe('the page of a log', () => {
  test('that is empty says so, and not that all is well', async () => {
    const { code, out, err } = await pageOf([])
    expect([code, err]).toEqual([0, expect.stringContaining('no event found')])
    expect(out).toMatch(/Incomplete.*no event found.*No reviews/s)
  })

  test.each([
    ['uid', { uid: NO_PRIMITIVE }],
    ['phase', { phase: NO_PRIMITIVE }],
    ['count of calls', { calls: { registry: NO_PRIMITIVE } }],
    ['time', { _aws: { Timestamp: NO_PRIMITIVE } }],
  ])('is written although the %s of a decision is an object', async (_, odd) => {
    const { code, out } = await pageOf([{ ...DECISION, ...odd }, DECISION, eventWith()])
    expect([code, out]).toEqual([0, expect.stringContaining('77 ms')])
  })

  test('escapes a message, and names every failing image of a workload', async () => {
    const images = [...'abcde'].map((image) => ({ image, verifiedBy: [] }))
    const { out } = await pageOf([eventWith({ ...AUDITED, images, message: '<b>"\u202e' })])
    expect(out).toContain('>&#60;b&#62;&#34;\\u202e</p>')
    expect(out).toMatch(/>a<.*>b<.*>c<.*>d<.*>e</s)
  })

  const SIDECAR = { image: 'app:10', verifiedBy: ['release'] }
  const APP = { image: 'app:1', verifiedBy: [] }
  const DENIED = {
    status: 'fail',
    action: 'deny',
    verdict: 'deny',
    images: [SIDECAR, APP],
  } as const

  test.each<[string, Partial<PolicyEvent>[], string[]]>([
    ['that nobody verified', [{}], ['app:1']],
    [
      'that has a reason',
      [{ reasons: [{ image: 'app:10', attestor: 'a', reason: 'no SBOM' }] }],
      ['app:10'],
    ],
    ['that the message names', [{ message: 'not allowed: app:10.' }], ['app:10']],
    ['of one policy, though another passed', [{}, { policy: 'b', status: 'pass' }], ['app:1']],
    ['of each policy', [{}, { policy: 'b', message: 'app:10' }], ['app:10', 'app:1']],
    ['or all, if all were verified', [{ images: [SIDECAR] }], ['app:10']],
  ])('attributes the denial to the image %s', (_, changes, blamed) => {
    const events = changes.map((each) =>
      eventWith({ ...DENIED, images: [...DENIED.images], ...each }),
    )
    for (const ordered of [events, events.toReversed()]) {
      const tally = new Tally({})
      for (const event of ordered) tally.add(event)
      const found = tally.findings.list().flatMap(({ images }) => images)
      expect(found.toSorted()).toEqual(blamed.toSorted())
    }
  })

  test('tells apart the digests of one tag', () => {
    const tally = new Tally({})
    const names = ['a', 'b'].map((digit) => `app:1@sha256:${digit.repeat(64)}`)
    for (const image of names)
      tally.add(eventWith({ ...AUDITED, uid: image, images: [{ image, verifiedBy: [] }] }))
    expect(tally.findings.list().map(({ details }) => details[0])).toEqual(
      names.map((image) => `Image: ${image}`),
    )
  })

  test('keeps no more of a finding than it shows', () => {
    const tally = new Tally({})
    const images = Array.from({ length: 50 }, (_, at) => ({
      image: `registry.example.com/shop/api-${at}:1`,
      verifiedBy: [],
    }))
    tally.add(eventWith({ ...AUDITED, images, message: 'x'.repeat(8000) }))
    const sizes = tally.findings.list().map((row) => JSON.stringify(row).length)
    expect(sizes).toHaveLength(50)
    expect(Math.max(...sizes)).toBeLessThan(1000)
  })
})
