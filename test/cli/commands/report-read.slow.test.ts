import { gzipSync } from 'node:zlib'
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { eventWith } from '#test/fakes/sink.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { countersign } from '../harness.ts'
import { readBytes, streamOf } from './report-logs.ts'

const json = (value: unknown) => JSON.stringify(value)
const pretty = (value: unknown) => `${JSON.stringify(value, null, 4)}\n`
const events = [eventWith({ uid: 'a', message: 'café "}{" \\ 😀' }), eventWith({ uid: 'b' })]
const records = events.map((event) => ({ level: 'info', ...event }))
const lines = records.map(json)
const [first = '', second = ''] = lines
const log = `${lines.join('\n')}\n`
const each = (write: (line: string) => string) => lines.map((line) => write(line)).join('')
const STREAM = '2026/11/30/[$LATEST]0a'
const logged = (line: string) => ({ timestamp: 1, message: `${line}\n`, logStreamName: STREAM })
const batch = (...some: string[]) =>
  json({ messageType: 'DATA_MESSAGE', logStream: STREAM, logEvents: some.map(logged) })
const packed = gzipSync(batch(...lines)).toString('base64')
const insights = (some: string[], recordsMatched = some.length) => ({
  results: some.map((value) => [
    { field: '@timestamp', value: '2026-11-30 10:00:00.000' },
    { field: '@message', value },
  ]),
  statistics: { recordsMatched },
  status: 'Complete',
})
const utf16 = (text: string) => Buffer.from(text, 'utf16le')

describe('events are read', () => {
  testVariants<[string, string | Uint8Array]>(
    [
      ['as functions write them', log],
      ['without a last line end', log.trimEnd()],
      ['between other text', each((line) => `START "\nan {odd} one\n[2026-11-30] INFO ${line}\n`)],
      ['from a JSON sink', json(events)],
      ['as CloudEvents', json(events.map((data) => ({ specversion: '1.0', data })))],
      ['from EventBridge', events.map((detail) => json({ 'detail-type': 'x', detail })).join('')],
      ['from logs tail', each((line) => `2026-11-30T10:00:00+00:00 ${STREAM} ${line}\n`)],
      [
        'from logs tail --format json',
        records.map((one) => `10:00 ${STREAM} \n${pretty(one)}`).join(''),
      ],
      ['from filter-log-events', pretty({ events: lines.map(logged), searchedLogStreams: [] })],
      ['from get-log-events', pretty({ events: lines.map(logged), nextForwardToken: 'f/1' })],
      ['from --query events[].message', pretty(lines)],
      ['from --output text', each((line) => `EVENTS\t1\t${STREAM}\t${line}\t2\n`)],
      ['from get-query-results', pretty(insights(lines))],
      ['from an export of Insights', pretty(lines.map((line) => ({ '@message': line })))],
      ['from such an export, parsed', pretty(records.map((one) => ({ '@message': one })))],
      ['from such an export as CSV', each((line) => `10:00,"${line.replaceAll('"', '""')}\n"\n`)],
      ['from a subscription', batch(...lines)],
      ['from a subscription to Lambda', pretty({ awslogs: { data: packed } })],
      ['from a subscription to Kinesis', pretty({ Records: [{ Data: packed }] })],
      ['from Kinesis through Lambda', json({ Records: [{ kinesis: { data: packed } }] })],
      [
        'from Firehose through Lambda',
        json({ records: [{ data: btoa(batch()) }, { data: packed }] }),
      ],
      ['from bare base64', `${packed}\n`],
      ["from Firehose's JSON without separators", each(batch)],
      ["from Firehose's gzip members", Buffer.concat(lines.map((line) => gzipSync(batch(line))))],
      ['from gzip in gzip', gzipSync(gzipSync(each(batch)))],
      ['behind a byte order mark', `\uFEFF${log}`],
      ['behind the zeros of a rotated file', `\0\0\0\0${log}`],
      ['with CRLF', pretty(records).replaceAll('\n', '\r\n')],
      ['with lone CR', log.replaceAll('\n', '\r')],
      ['in UTF-16', utf16(`\uFEFF${log}`)],
      ['in big-endian UTF-16', utf16(`\uFEFF${log}`).swap16()],
      ['in UTF-16 without a mark', utf16(log)],
    ],
    oneIn(3),
  )('%s, wherever the chunks end', async (_, content) => {
    for (const size of [1, 7, 300, 65_536]) {
      expect(await readBytes(content, size)).toMatchObject({ events, errors: [] })
    }
  })

  const many = Array.from({ length: 9000 }, () => first)
  test.each<[string, () => string]>([
    ['filter-log-events', () => pretty({ events: many.map(logged) })],
    ['Insights', () => json(insights(many))],
    ['Firehose', () => many.map((line) => batch(line)).join('')],
  ])('from megabytes of %s, whose missing end is noticed', FULL_ONLY, async (_, write) => {
    const text = write().trimEnd()
    const whole = await readBytes(text)
    expect([whole.events.length, whole.errors]).toEqual([many.length, []])
    const cut = await readBytes(text.slice(0, -1))
    expect([cut.events.length, cut.errors.length]).toEqual([many.length, 1])
  })
})

describe('what cannot be read is told', () => {
  testVariants<[string, string | Uint8Array, RegExp]>(
    [
      ['an event without its time', json({ ...events[0], time: undefined }), /^1: a field/],
      ['a time that is none', json({ ...events[0], time: 'soon' }), /^1: a field/],
      ['another status', json({ ...events[0], status: 'fine' }), /^1: a field/],
      ['images of another shape', json({ ...events[0], images: [{}] }), /^1: a field/],
      ['members by inheritance', `{"event":"policy","__proto__":${first}}`, /^1: a field/],
      ['a line without its start', `\r\n\r\n${second.slice(200)}`, /^3: the record is truncated/],
      [
        'a cut line in an envelope',
        pretty([logged(second.slice(0, 90))]),
        /^2: the record is truncated/,
      ],
      [
        'indented JSON that ends early',
        pretty(records[1]).slice(0, 50),
        /^3: the record is truncated/,
      ],
      ['a cut batch', json({ awslogs: { data: packed.slice(0, 100) } }), /^1: the compressed/],
      ['Windows-1252', Buffer.from(json(eventWith({ message: 'café' })), 'latin1'), /not UTF-8/],
      ["dev's text", '10:00:00 validate deny CREATE prod/Pod/a  3 ms\n', /dev -o json/],
      ['a query that met its limit', pretty(insights(['START'], 7)), /^file: .* 1 of 7 matching/],
    ],
    oneIn(3),
  )('%s', async (_, content, error) => {
    for (const size of [1, 65_536]) {
      const found = await readBytes(content, size)
      expect(found).toEqual({ events: [], errors: [expect.stringMatching(error)] })
    }
  })

  test('a line that is cut anywhere, and the lines around it are kept', FULL_ONLY, async () => {
    for (let length = 1; length < second.length; length++) {
      const cut = second.slice(0, length)
      expect(await readBytes(`${first}\n${cut}\n${log}`), cut).toMatchObject({
        events: [events[0], ...events],
        errors: [expect.stringMatching(/^[23]: the record is truncated/)],
      })
      expect((await readBytes(`${first}\n${cut}`)).errors, cut).toHaveLength(1)
    }
  })

  test.each([
    ['a cut line', `${log}${second.slice(0, -9)}`, 'STDIN:3: the record is truncated'],
    ['a cut gzip', gzipSync(log).subarray(0, -9), 'cannot read STDIN: the gzip data is truncated'],
  ])('%s fails --fail-on', async (_, content, says) => {
    const ran = await countersign(['report', '--fail-on', 'fail'], { input: streamOf(content) })
    expect(ran).toMatchObject({ code: 2, err: expect.stringContaining(says) })
  })
})

describe('no event comes of', () => {
  const quoting = json({ level: 'info', event: 'decision', message: second, ms: 1 })
  test.each([
    ['a message that quotes one', quoting],
    ['such a message in a cut line', quoting.slice(0, -3)],
    ['such a message in an error line', quoting.replace('decision', 'fault')],
  ])('%s', async (_, text) => {
    expect((await readBytes(text)).events).toEqual([])
  })

  test('any other text', async () => {
    const parts = fc.constantFrom('{', '}', '[', '"', '\\', ':', ',', '\n', '{"a":', 'H4sIAAAAAAAA')
    const texts = fc.oneof(fc.json(), fc.string(), fc.string({ unit: parts, maxLength: 60 }))
    await fc.assert(
      fc.property(texts, async (text) => {
        expect((await readBytes(text, 5)).events).toEqual([])
      }),
    )
  })
})

describe('pages of filter-log-events', () => {
  const page = (count: number, more: object = {}) =>
    pretty({ events: Array(count).fill(logged(first)), searchedLogStreams: [], ...more })
  /** More than is read as one record. */
  const LARGE = 4000
  const MORE = { NextToken: 'eyJuZXh0VG9rZW4iOiBudWxsfQ==' }

  testVariants(
    [
      ['one that --max-items cut', page(2, MORE), true],
      ['a large one that --max-items cut', page(LARGE, MORE), true],
      ['the first of the API', page(2, { nextToken: 'a' }), true],
      ['one as text', `EVENTS\t1\t${first}\nNEXTTOKEN\ta\n`, true],
      ['a large one with its token first', pretty({ ...MORE, ...JSON.parse(page(LARGE)) }), true],
      ['all of them as text', `EVENTS\t1\t${first}\nNEXTTOKEN\ta\nEVENTS\t1\t${first}\n`, false],
      ['all of them', page(2, MORE) + page(2), false],
      ['all of them, the last one empty', page(2, MORE) + page(0), false],
      ['all of them, and large', page(LARGE, MORE) + page(LARGE), false],
    ],
    oneIn(3),
  )('are told as missing or not, given %s', async (_, text, isMissing) => {
    const { errors } = await readBytes(text)
    expect(errors).toEqual(isMissing ? [expect.stringContaining('pages are missing')] : [])
  })
})
