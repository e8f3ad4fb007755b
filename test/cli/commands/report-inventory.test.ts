import { readFileSync } from 'node:fs'
import { gzipSync } from 'node:zlib'
import { expect, test } from 'vitest'
import type { History } from '#cli/commands/report/inventory/types.ts'
import type { PolicyEvent } from '#shared/events/event.ts'
import { eventWith } from '#test/fakes/sink.ts'
import { countersign } from '../harness.ts'
import { at, fail } from './report-events.ts'
import { streamOf } from './report-logs.ts'

/** Three runs in the format `v1`. Later versions have to read this file as it is. */
const SAMPLE = readFileSync(new URL('report-inventory-v1.ndjson', import.meta.url), 'utf8')
const TEXTS = SAMPLE.trim().split('\n')
const LINES: Record<string, unknown>[] = TEXTS.map((text) => JSON.parse(text))
const WEB = `${LINES[1]?.image}@${LINES[1]?.digest}`

const without = (...lost: number[]) => LINES.filter((_, index) => !lost.includes(index))
const report = (lines: readonly unknown[], ...args: string[]) =>
  countersign(['report', '-', '--inventory', ...args], {
    input: streamOf(lines.map((line) => `${JSON.stringify(line)}\n`).join('')),
  })
const read = async (lines: readonly unknown[], ...args: string[]): Promise<History> =>
  JSON.parse((await report(lines, '-o', 'json', ...args)).out)

const POD = { group: '', version: 'v1', resource: 'pods', kind: 'Pod', namespace: 'shop', uid: 'p' }
const admitted = (more: Partial<PolicyEvent> = {}) =>
  eventWith({ time: at(5), resource: { ...POD, name: 'job-x' }, ...more })
const verifiedBy = (...names: string[]) => ({
  images: [{ image: 'registry.example.com/web:1', verifiedBy: names }],
})

test('the stored sample is read whole, and the report says that it lacks short Pods', async () => {
  const { out } = await report(LINES)
  expect(out).toContain('excluded: the webhooks leave its Pods out\n')
  expect(out).toContain('exempt: exception shop/db to policy default-deny\n')
  expect(out).toContain('A Pod that lived between two runs is missing')
  expect(await read(LINES)).toMatchObject({ gaps: [], clusters: [{ completeRuns: 3 }] })
})

const logEvents = TEXTS.map((message) => ({ message }))
test.each([
  ['backwards', LINES.toReversed()],
  ['from Logpush', [{ Logs: TEXTS.map((text) => ({ Level: 'log', Message: [text] })) }]],
  ['from Google', [LINES.map((jsonPayload) => ({ jsonPayload, timestamp: at(50) }))]],
  [
    "from Google's API, without their time",
    [{ entries: LINES.map(({ time, ...jsonPayload }) => ({ jsonPayload, timestamp: time })) }],
  ],
  ['from Google as text', TEXTS.map((textPayload) => ({ textPayload }))],
  ["from Google's Ops Agent", logEvents.map((jsonPayload) => ({ jsonPayload }))],
  ['from logcli', TEXTS.map((line) => ({ labels: {}, line }))],
  ["from Loki's API", [{ data: { result: [{ values: TEXTS.map((text) => ['1', text]) }] } }]],
  ['from Azure', [TEXTS.map((LogMessage) => ({ LogMessage }))]],
  ['from Azure, parsed', LINES.map((LogMessage) => ({ LogMessage }))],
  ['from Elasticsearch', [{ hits: { hits: logEvents.map((_source) => ({ _source })) } }]],
  ['from Elasticsearch, parsed', LINES.map((_source) => ({ _source }))],
  ['from Fluent Bit through Elasticsearch', TEXTS.map((log) => ({ _source: { log } }))],
  ['twice', [...LINES, ...LINES]],
  ['from CloudWatch', [{ events: logEvents }]],
  [
    'from a subscription',
    [{ awslogs: { data: gzipSync(JSON.stringify({ logEvents })).toString('base64') } }],
  ],
])('lines that come %s give the same report', async (_, lines) => {
  expect(await read(lines)).toEqual(await read(LINES))
})

const QUOTED = `Failed to pull image "${TEXTS[0]}"`
test.each([
  ["a Worker's exception", { Logs: [], Exceptions: [{ Message: TEXTS[0] }] }],
  ["a Worker's request", { Logs: [], Event: { Request: { URL: TEXTS[0] } } }],
  ['a Kubernetes Event', { jsonPayload: { kind: 'Event', message: QUOTED } }],
  ["an Event's whole message", { jsonPayload: { kind: 'Event', message: TEXTS[0] } }],
  ['an indexed Event', { _source: { kind: 'Event', message: TEXTS[0] } }],
  ['a parsed line of ours', { jsonPayload: { level: 'warn', event: 'sink', message: TEXTS[0] } }],
  ["the API server's audit log", { protoPayload: { request: { message: TEXTS[0] } } }],
  ["a Pod's labels", { labels: { line: TEXTS[0] }, line: 'started' }],
  ["another program's line", { line: JSON.stringify({ level: 'info', msg: TEXTS[0] }) }],
  ['a message of ours', { LogMessage: { level: 'warn', event: 'sink', message: TEXTS[0] } }],
  ["a Pod's annotations", { _source: { kubernetes: { annotations: { message: TEXTS[0] } } } }],
])('a line that an export quotes in %s is not read', async (_, record) => {
  expect((await read([record])).images).toEqual([])
})

test.each<[string, unknown[], string[], string[]]>([
  [
    'a line that Logpush has cut',
    [
      ...LINES,
      { Logs: [{ Message: [`${TEXTS[0]?.slice(0, 99)}<<<Logpush: message truncated>>>`] }] },
    ],
    [],
    ['all log', 'all log'],
  ],
  ['a lost line, although another came twice', [LINES[3], ...without(4)], [], ['prod lost-lines']],
  ['a lost last line', without(6), [], ['prod lost-lines']],
  ['a lost run', without(3, 4, 5, 6), [], ['prod no-inventory']],
  ['a failed run', [{ ...LINES[2], lines: 0, error: 'forbidden' }], [], ['prod failed-run']],
  [
    'the time before and after the runs',
    LINES,
    ['--since', '2026-11-30'],
    ['prod no-inventory', 'prod no-inventory'],
  ],
  [
    'a cluster with decisions only',
    [...LINES, admitted({ cluster: 'dev' })],
    [],
    ['dev no-inventory'],
  ],
  [
    'a controller without the task',
    [...LINES, { event: 'controller', cluster: 'dev' }],
    [],
    ['dev no-inventory'],
  ],
  ['a cluster that only the flag names', LINES, ['--cluster', 'dev'], ['dev no-inventory']],
  ['an empty log', [], [], ['all no-inventory']],
  ['a later format', [...LINES, { ...LINES[0], format: 'v2' }], [], ['all log', 'all log']],
  ['a tag that may be the digest', [...LINES, admitted()], ['--image', WEB], ['all no-digest']],
  [
    'a Pod that got in unread',
    [...LINES, admitted({ status: 'warn', images: [] })],
    [],
    ['prod log'],
  ],
  [
    'exempt images that were left out',
    [...LINES, admitted({ exemptOmitted: 1 })],
    [],
    ['prod log'],
  ],
])('it names as a gap %s', async (_, lines, args, expected) => {
  const { code, out } = await report(lines, '-o', 'json', '--fail-on', 'fail', ...args)
  const { gaps }: History = JSON.parse(out)
  expect(gaps.map(({ cluster = 'all', type }) => `${cluster} ${type}`)).toEqual(expected)
  expect(code).toBe(2)
})

const audited = admitted({ status: 'fail', action: 'audit', ...verifiedBy() })
const byDefaultDeny = admitted({ policy: 'default-deny', ...verifiedBy() })
const exempt = [{ image: 'registry.example.com/web:1', exception: 'shop/web' }]
const excepted = admitted({
  id: 'scan',
  policy: 'scan',
  images: [],
  exempt,
  exceptions: ['shop/web'],
})
const ofOtherPod = { resource: { ...POD, uid: 'other' } }
test.each<[string, PolicyEvent[], string[]]>([
  ['is exempt if an exception let it in', [excepted], ['exempt']],
  ['is signed if it is exempt only from another policy', [excepted, admitted()], ['signed']],
  ['is exempt if only another Pod had a signer', [excepted, admitted(ofOtherPod)], ['exempt']],
  ['is signed if a signer passed it', [admitted(), byDefaultDeny], ['signed']],
  [
    'is unchecked if it got in before a signer was asked',
    [admitted({ time: at(20) }), byDefaultDeny],
    ['unchecked'],
  ],
  ['is unchecked with only a scan', [admitted(verifiedBy('scanner/vulns'))], ['unchecked']],
  ['is failing if Audit let it in', [audited], ['failing']],
  ['is unknown after an error', [{ ...audited, status: 'error' }], ['unknown']],
  ['did not run if another webhook denied it', [audited, admitted({ ...fail, uid: 'other' })], []],
  ['did not run in a dry run', [admitted({ dryRun: true })], []],
  ['did not run if only its Deployment was admitted', [eventWith()], []],
])('an image that no run saw %s', async (_, events, states) => {
  expect((await read(events)).images.map(({ state }) => state)).toEqual(states)
})

test.each([
  ['stays verified past one run that could not decide', 5, 'unknown', 'verified'],
  ['is unknown if no later run has decided', 7, 'unknown', 'unknown'],
  ['is failing if one run says so', 5, 'failing', 'failing'],
])('an image %s', async (_, index, state, expected) => {
  const { images } = await read(LINES.with(index, { ...LINES[index], state }), '--image', WEB)
  expect(images).toMatchObject([{ state: expected, places: [{ state }, { state: 'verified' }] }])
})

test.each([
  ['unknown if only another workload was verified', { name: 'other', time: at(15) }, 'unknown'],
  ['unknown if no run was earlier', { time: at(0) }, 'unknown'],
  ['unknown if no run was later', { time: at(30) }, 'unknown'],
  ['verified although another policy came and went', { time: at(15) }, 'verified'],
])('an image that one run could not decide about is %s', async (_, change, state) => {
  const web = LINES[1]
  const lines = [
    { ...web, time: at(0) },
    { ...web, time: at(5), policies: [{ policy: 'other' }] },
    { ...web, state: 'unknown', ...change },
    { ...web, time: at(30) },
  ]
  expect((await read(lines)).images).toMatchObject([{ state }])
})

test('two keys under the name of one attestor make two places', async () => {
  const signedBy = (key: string) =>
    admitted({ id: key, images: [{ image: WEB, verifiedBy: ['release'], identities: [key] }] })
  const { images, limits } = await read([signedBy('old'), signedBy('new')])
  const keys = images[0]?.places.map(({ policies }) => policies[0]?.identities)
  expect(keys).toEqual([['new'], ['old']])
  expect(limits.join()).not.toContain('only the attestor')
})

test('a decision joins the runs of its image', async () => {
  const event = admitted({ time: at(40), images: [{ image: WEB, verifiedBy: ['release'] }] })
  expect((await read([event, ...LINES], '--image', WEB)).images).toMatchObject([
    {
      state: 'verified',
      firstSeen: LINES[0]?.time,
      lastSeen: at(40),
      places: [{ source: 'inventory', pods: 3 }, { source: 'decision' }],
    },
  ])
})

test.each([
  [`--image ${LINES[0]?.digest}`, ['db']],
  ['--image registry.example.com/db:16 --image */tools:*', ['debug', 'db']],
  ['--until 2026-11-30T10:15:00Z', ['db', 'web']],
  ['--since 2026-11-30T10:30:00Z --until 2026-11-30T10:40:00Z', ['web']],
])('%s selects images, and makes no gap', async (flags, names) => {
  const { images, gaps } = await read(LINES, ...flags.split(' '))
  expect([images.map(({ places }) => places[0]?.name), gaps]).toEqual([names, []])
})

test('an image is first seen when it was admitted, although only a run says why', async () => {
  const images = [{ image: `${LINES[3]?.image}@${LINES[3]?.digest}`, verifiedBy: [] }]
  const event = admitted({ resource: { ...POD, namespace: 'kube-system' }, images })
  expect((await read([...LINES, event], '--image', '*/tools:*')).images).toMatchObject([
    { firstSeen: at(5), places: [{ source: 'inventory' }] },
  ])
})

test('an image that got in unchecked between two times with a signer is unverified', async () => {
  const signed = (minute: number, policy: string) => admitted({ time: at(minute), policy })
  const { images } = await read([signed(1, 'old'), byDefaultDeny, signed(20, 'new')])
  expect(images).toMatchObject([{ state: 'unchecked' }])
})

test.each<[string, unknown[], string[], string]>([
  [
    'the attestation that let a Pod in',
    [admitted({ policy: 'built', ...verifiedBy('push/provenance') })],
    [],
    'policy built verified the attestation push/provenance',
  ],
  [
    'that a run could not decide about a verified image',
    LINES.with(5, { ...LINES[5], state: 'unknown' }),
    [],
    'Some runs could not decide about 1 image',
  ],
  ['the exception of a Pod', [excepted], [], 'exempt: exception shop/web to policy scan\n'],
  [
    'the exception that covers a whole policy',
    [{ ...excepted, status: 'skip', exempt: [{ image: WEB }] }],
    [],
    'exempt: exception shop/web to policy scan\n',
  ],
  [
    'that of a signed Pod',
    [excepted, admitted()],
    [],
    'release; exception shop/web to policy scan',
  ],
  [
    'an exception that an earlier version logged without its images',
    [{ ...excepted, exempt: undefined }],
    [],
    'the exceptions shop/web, and their decisions do not say for which images',
  ],
  ['that it has no audit log', LINES, [], 'Break-glass between two runs was not seen in prod.'],
  ['that a decision lacks the key', [admitted()], [], 'Some decisions name only the attestor'],
  ['that a controller may have stopped', LINES, [], 'The report ends with the last line'],
  [
    'the period and the filter in a CSV',
    LINES,
    ['-o', 'csv', '--image', '*/web:*'],
    'covers 2026-11-30 10:00 to 10:30 UTC, 3 runs in 1 cluster, only */web:*',
  ],
  [
    'that the runs are outside the period',
    LINES,
    ['--since', '2026-10-01', '--until', '2026-11-01'],
    'the logs have runs only at other times',
  ],
])('the report gives %s', async (_, lines, args, text) => {
  expect((await report(lines, ...args)).out).toContain(text)
})

test('--fail-on finds an image that ran although it failed', async () => {
  expect((await report(LINES, '--fail-on', 'fail')).code).toBe(0)
  expect((await report([...LINES, audited], '--fail-on', 'fail')).code).toBe(1)
})

test.each([
  ['--inventory -o sarif', 'cannot be written as sarif'],
  ['--inventory --until soon', '--until "soon"'],
  ['--inventory --since 1d --until 2d', 'later than --since'],
  ['--inventory --until 2026-02-31', 'that month has no such day'],
  ['--until 1d', 'add --inventory'],
  ['--audit-log prod=audit.log', 'add --inventory'],
  ['--inventory --audit-log audit.log', 'name the cluster and the file'],
  ['--inventory --audit-log prod=missing/audit.log', 'cannot read missing/audit.log'],
])('report %s is refused', async (flags, message) => {
  const ran = await countersign(['report', '-', ...flags.split(' ')])
  expect(ran).toMatchObject({ code: 2, err: expect.stringContaining(message) })
})

test.each([
  ['csv', /(^|[,;])"*=/m],
  ['html', '<marquee'],
  ['text', '\u001b'],
])('names stay text in %s, which also says what was not seen', async (format, active) => {
  const name = '=1;=2;"=3</script><marquee>\u001b[2J'
  const names = ['cluster', 'namespace', 'kind', 'name', 'image', 'digest'].map((key) => [
    key,
    name,
  ])
  const line = {
    ...LINES[0],
    ...Object.fromEntries(names),
    policies: [{ policy: name, exceptions: [name] }],
  }
  const { out } = await report([line], '-o', format)
  expect(out).toMatch(/marquee.*lacks its last line.*listed Pods/s)
  expect(out).not.toMatch(active)
})
