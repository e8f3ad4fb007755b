import { describe, expect, test } from 'vitest'
import { REPORT_PAIRING_REVIEWS } from '#cli/commands/report/older-events.ts'
import { eventWith } from '#test/fakes/sink.ts'
import { countersign } from '../harness.ts'
import { streamOf } from './report-logs.ts'

const OTHER_KEY = { image: 'app:1', attestor: 'release', reason: 'signature is not by this key' }
const UNUSED_KEY = { image: 'sidecar:1', attestor: 'next', reason: 'no signature by the next key' }
const NO_SBOM = { image: 'sidecar:1', attestor: 'release', attestation: 'sbom', reason: 'none' }
const DENIED = eventWith({
  status: 'fail',
  action: 'deny',
  verdict: 'deny',
  message: 'every image must be signed',
  images: [
    { image: 'app:1', verifiedBy: [] },
    { image: 'sidecar:1', verifiedBy: ['release'] },
  ],
  checks: { sealed: 1, cached: 0, live: 1 },
})

const decision = (reasons: unknown, more = {}) => {
  const { cluster, phase, uid } = DENIED
  return { event: 'decision', cluster, phase, uid, reasons, ...more }
}

function report(format: string, records: readonly object[]) {
  const log = records.map((record) => `${JSON.stringify(record)}\n`).join('')
  return countersign(['report', '-o', format], { input: streamOf(log) })
}

describe('the reason of a denial', () => {
  const event = { ...DENIED, reasons: [OTHER_KEY] }

  test.each(['text', 'json', 'csv', 'junit', 'sarif', 'policyreport', 'openreports', 'html'])(
    'is in -o %s',
    async (format) => {
      expect((await report(format, [event])).out).toContain(OTHER_KEY.reason)
    },
  )

  test('stands below its image', async () => {
    expect((await report('text', [event])).out).toContain(`
      app:1
        attestor release: signature is not by this key
      sidecar:1  verified by release
1 result`)
  })

  test('of the wrong type makes the event unreadable', async () => {
    const { err } = await report('text', [{ ...DENIED, reasons: [{ ...OTHER_KEY, reason: 1 }] }])
    expect(err).toContain('could not be read')
  })
})

describe('an event of an earlier release', () => {
  const line = decision([OTHER_KEY])
  const others = Array.from({ length: REPORT_PAIRING_REVIEWS }, (_, at) =>
    decision([UNUSED_KEY], { uid: `other-${at}` }),
  )

  test.each<[string, object[], object[] | undefined]>([
    ['takes the reasons of the decision line before it', [line, DENIED], [OTHER_KEY]],
    ['or after it', [DENIED, line], [OTHER_KEY]],
    ['each once', [decision([OTHER_KEY, OTHER_KEY]), DENIED], [OTHER_KEY]],
    [
      'without those of an image that passed',
      [decision([UNUSED_KEY, OTHER_KEY]), DENIED],
      [OTHER_KEY],
    ],
    ['unless there is no other', [decision([UNUSED_KEY]), DENIED], [UNUSED_KEY]],
    [
      'with those about attestations',
      [decision([NO_SBOM, OTHER_KEY]), DENIED],
      [NO_SBOM, OTHER_KEY],
    ],
    [
      'without those of images that it lacks',
      [decision([{ ...OTHER_KEY, image: 'b' }]), DENIED],
      [],
    ],
    ['is reported without a decision line', [DENIED], undefined],
    ['or if that is too far away', [DENIED, ...others, line], undefined],
    ['takes none of another review', [decision([OTHER_KEY], { uid: 'b' }), DENIED], undefined],
    ['nor of another cluster', [decision([OTHER_KEY], { cluster: 'b' }), DENIED], undefined],
    ['nor any that are malformed', [decision([{ image: 'app:1' }]), DENIED], undefined],
    ['nor if it passed', [line, { ...DENIED, status: 'pass' }], undefined],
    ['while a newer event keeps its own', [line, { ...DENIED, reasons: [] }], []],
  ])('%s', async (_, records, reasons) => {
    const { results } = JSON.parse((await report('json', records)).out)
    expect(results.map((each: { reasons: unknown }) => each.reasons)).toEqual([reasons])
  })
})
