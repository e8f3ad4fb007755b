import { describe, expect, test } from 'vitest'
import { REPORT_MAX_RECORD_CHARS } from '#shared/limits/events.ts'
import { eventWith } from '#test/fakes/sink.ts'
import { readBytes } from './report-logs.ts'

const LINE = JSON.stringify({ level: 'info', ...eventWith({}) })
const write = (answers: readonly unknown[]) =>
  answers.map((each) => `${JSON.stringify(each)}\n`).join('')

const elastic = (count: number, total: unknown, more: object = {}, message = LINE) => ({
  ...more,
  hits: { total, hits: Array(count).fill({ _source: { message } }) },
})
const exactly = (value: number) => ({ value, relation: 'eq' })
const entries = [{ textPayload: LINE }]
const events = [{ message: LINE }]
const loki = (totalEntriesReturned: number, ...streams: string[][]) => ({
  data: {
    resultType: 'streams',
    result: streams.map((lines) => ({ stream: {}, values: lines.map((line) => ['1', line]) })),
    stats: { summary: { totalEntriesReturned } },
  },
})

test.each<[string, unknown[], string]>([
  ['the first hits of a search', [elastic(2, exactly(3))], '2 of 3 hits'],
  ['hits whose total is a number', [elastic(2, 3)], '2 of 3 hits'],
  ['a part of a search before a whole one', [elastic(2, 3), elastic(4, 4)], '2 of 3 hits'],
  ['a part of a search after a whole one', [elastic(3, 3), elastic(2, 3)], '2 of 3 hits'],
  ['hits that were not counted', [elastic(2, { value: 2, relation: 'gte' })], 'track_total_hits'],
  ['a search that timed out', [elastic(2, 2, { timed_out: true })], 'search again'],
  ['a search with a failed shard', [elastic(2, 2, { _shards: { failed: 1 } })], 'search again'],
  ["Google's first page", [{ entries, nextPageToken: 'a' }], 'nextPageToken'],
  ["Google's page without entries", [{ entries }, { nextPageToken: 'a' }], 'nextPageToken'],
  ['an error for the next page', [{ entries, nextPageToken: 'a' }, { error: {} }], 'nextPageToken'],
  ['a page before another log', [{ events, nextToken: 'a' }, JSON.parse(LINE)], 'NextToken'],
  ['a query that still runs', [{ results: [], status: 'Running' }], 'not Complete'],
  ['the first records of a stream', [{ Records: [], MillisBehindLatest: 9 }], 'Kinesis'],
  ["an answer at Loki's default limit", [loki(100, [LINE])], 'its limit'],
  ['what Lambda has dropped', [{ message: '{"type":"platform.logsDropped"}' }], 'dropped'],
  ['a tail that samples', [{ logs: [], event: { type: 'overload' } }], 'dropped'],
  ['a truncated run in a tail', [{ logs: [], truncated: true }], 'dropped'],
  ["Logpush's mark alone", [{ Logs: [{ Message: ['<<<Logpush: logs truncated>>>'] }] }], 'trunc'],
])('there is a gap in %s', async (_, answers, said) => {
  expect((await readBytes(write(answers))).errors).toEqual([expect.stringContaining(said)])
})

test.each<[string, unknown[]]>([
  ['all pages of a search', [elastic(2, exactly(3)), elastic(1, exactly(3))]],
  ['a scroll with its empty last page', [elastic(2, 2), elastic(0, 2)]],
  ['pages of which only the first has a total', [elastic(2, 3), elastic(1, undefined)]],
  ["all of Google's pages", [{ entries, nextPageToken: 'a' }, { entries }]],
  ["Google's pages with an empty last one", [{ entries, nextPageToken: 'a' }, {}]],
  ["Loki's pages", [loki(100, [LINE]), loki(1, [LINE])]],
])('there is no gap in %s', async (_, answers) => {
  expect((await readBytes(write(answers))).errors).toEqual([])
})

test('a list of records that ends between two of them is truncated', async () => {
  const text = JSON.stringify(entries, null, 2)
  expect(await readBytes(text)).toMatchObject({ events: [{}], errors: [] })
  const errors = [expect.stringContaining('truncated')]
  expect(await readBytes(text.slice(0, -1))).toMatchObject({ events: [{}], errors })
})

describe('an answer that is too large to hold', () => {
  const OTHER = 'x'.repeat(REPORT_MAX_RECORD_CHARS / 8)
  const others = Array<string>(17).fill(OTHER)

  test('has the lines of its large and its small streams', async () => {
    const text = write([loki(19, [...others, LINE], [LINE])])
    expect(await readBytes(text)).toMatchObject({ events: [{}, {}], errors: [] })
  })

  test('has the gap that a small one has', async () => {
    const { errors } = await readBytes(write([elastic(17, 18, {}, OTHER)]))
    expect(errors).toEqual([expect.stringContaining('17 of 18 hits')])
  })
})
