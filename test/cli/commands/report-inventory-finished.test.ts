import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import type { History } from '#cli/commands/report/inventory/types.ts'
import { blocksOf, patternOf, readPage } from '#test/docs/pages.ts'
import { recordsOf } from '#test/fakes/served.ts'
import { countersign } from '../harness.ts'
import { streamOf } from './report-logs.ts'

/** Three runs with the members that 0.10.0 added. Later versions have to read this file as it is. */
const LINES = recordsOf(
  readFileSync(new URL('report-inventory-finished.ndjson', import.meta.url), 'utf8'),
)
const [DNS, BREAK_GLASS, BACKUP, LAST] = [0, 4, 6, 11]

const changed = (index: number, more: object) => LINES.with(index, { ...LINES[index], ...more })
const report = (lines: readonly unknown[], ...args: string[]) =>
  countersign(['report', '-', '--inventory', ...args], {
    input: streamOf(lines.map((line) => `${JSON.stringify(line)}\n`).join('')),
  })
const read = async (lines: readonly unknown[], ...args: string[]): Promise<History> =>
  JSON.parse((await report(lines, '-o', 'json', ...args)).out)
const listNames = ({ images }: History) => images.map(({ places }) => places[0]?.name)

test('the stored sample gives what the guide shows', async () => {
  const blocks = blocksOf(readPage('docs/guides/reports.md'))
  const shown = blocks.find(({ text }) => text.includes('ran unverified'))!.text
  expect((await report(LINES.toSpliced(5, 1))).out).toMatch(patternOf(shown.trim()))
  expect(await read(LINES)).toMatchObject({ gaps: [], clusters: [{ completeRuns: 3 }] })
})

test('the JSON has the added members, and a Pod that two runs have logged once', async () => {
  const times = { firstSeen: '2026-11-30T10:10:00.000Z', lastSeen: '2026-11-30T10:12:20.000Z' }
  const exceptionEnds = { 'shop/backup': '2027-03-31T00:00:00.000Z' }
  expect((await read(LINES)).images.map(({ places }) => places)).toMatchObject([
    [{ exclusion: 'break-glass' }],
    [{ exclusion: 'namespace' }],
    [{ source: 'finished', pods: 1, policies: [{ exceptionEnds }], ...times }],
    [{ isTagMoved: true, policies: [{ exceptionEnds: { 'shop/db': null } }] }],
    [{ source: 'template' }],
    [{ source: 'inventory', policies: [{ identities: [expect.stringContaining('sha256:')] }] }],
  ])
})

test.each(['text', 'csv', 'html'])('the report in %s has the added members', async (format) => {
  const { out } = await report(LINES, '-o', format)
  for (const text of [
    'had the label countersign.dev/break-glass',
    'leave its namespace out',
    'shop/backup (until 2027-03-31 00:00)',
    'shop/db (without an end)',
    'the exempt tag had moved',
    'signer release: ECDSA P-256 key sha256:',
    'taken from its template',
    'finished',
  ])
    expect(out).toContain(text)
})

test('the CSV has its added columns last', async () => {
  const { out } = await report(LINES, '-o', 'csv')
  expect(out).toMatch(
    /,message,identities,exceptionEnds,exclusion,isTagMoved,user\r?\n.*,break-glass,/,
  )
  expect(out).toMatch(/,shop\/db=never,,true,\r?\n/)
})

test.each([
  ['before an image that fails', changed(DNS, { state: 'failing' })],
  ['also if its run was cut short', changed(BREAK_GLASS, { state: 'unknown' })],
  [
    'also if its image ran elsewhere too',
    [...LINES, { ...LINES[BREAK_GLASS], exclusion: 'namespace', name: 'a' }],
  ],
])('break-glass comes first %s', async (_, lines) => {
  expect(listNames(await read(lines))[0]).toBe('debug')
  const { out } = await report(lines, '-o', 'html')
  expect(out).toMatch(/What ran under break-glass.*tools:3.*What ran unverified.*dns:1/s)
})

test.each([
  ['counts before the run that logged it', '--until 2026-11-30T10:11:00Z', ['backup']],
  ['does not count after its end', '--since 2026-11-30T10:13:00Z', []],
  ['does not count before its start', '--until 2026-11-30T10:10:00Z', []],
  ['does not count for another cluster', '--cluster dev', []],
])('a finished Pod %s', async (_, flags, names) => {
  expect(listNames(await read(LINES, '--image', '*/backup:*', ...flags.split(' ')))).toEqual(names)
})

test.each<[string, unknown[], string[], string[]]>([
  ['a lost line about a finished Pod', LINES.toSpliced(BACKUP, 1), [], ['lost-lines']],
  ['finished Pods that a run lacks', changed(LAST, { finishedError: '403' }), [], ['no-finished']],
  ['a damaged time', changed(BACKUP, { finishedAt: 'soon' }), [], ['log', 'log', 'lost-lines']],
  [
    "a template's tag that may be the digest",
    LINES,
    ['--image', `${LINES[DNS]?.digest}`],
    ['no-digest'],
  ],
])('it names as a gap %s', async (_, lines, args, types) => {
  expect((await read(lines, ...args)).gaps.map(({ type }) => type)).toEqual(types)
})
