import { expect, test } from 'vitest'
import type { History } from '#cli/commands/report/inventory/types.ts'
import { blocksOf, readPage } from '#test/docs/pages.ts'
import { countersign } from '../harness.ts'
import { streamOf } from './report-logs.ts'

// The annotations are spelled out, because later versions have to read the logs that have them.

const audited = (minute: number, annotations: object, more: object = {}) => ({
  kind: 'Event',
  apiVersion: 'audit.k8s.io/v1',
  auditID: 'chosen-by-the-client',
  stage: 'ResponseComplete',
  user: { username: 'jane' },
  objectRef: { namespace: 'billing' },
  responseStatus: { code: 201 },
  requestReceivedTimestamp: `2026-11-30T10:0${minute}:00.123456Z`,
  annotations,
  ...more,
})
const label = (minute: number, change: string, more?: object) =>
  audited(
    minute,
    {
      'countersign-break-glass-label/change': change,
      'countersign-break-glass-label/namespace': 'billing',
    },
    more,
  )
const IMAGE = 'registry.example.com/hotfix:1'
const pod = (images: string | undefined, more?: object) =>
  audited(
    3,
    { 'countersign-break-glass-pods/pod': 'hotfix', 'countersign-break-glass-pods/images': images },
    more,
  )
const LOG = [audited(1, {}), label(2, 'added'), pod(IMAGE), label(9, 'removed')]

const run = (lines: readonly unknown[], flags: string) =>
  countersign(['report', '--inventory', ...flags.trim().split(' ')], {
    input: streamOf(lines.map((line) => `${JSON.stringify(line)}\n`).join('')),
  })
const report = (lines: readonly unknown[], flags = '') => run(lines, `--audit-log prod=- ${flags}`)
const read = async (lines: readonly unknown[], flags = ''): Promise<History> =>
  JSON.parse((await report(lines, `-o json ${flags}`)).out)

test('the report starts as the guide shows, and says what time the audit log covers', async () => {
  const blocks = blocksOf(readPage('docs/guides/reports.md'))
  const shown = blocks.find(({ text }) => text.startsWith('Break-glass'))!.text
  const { out } = await report(LOG)
  expect(out.slice(0, shown.length)).toBe(shown)
  expect(out).toContain('was seen in prod only for 2026-11-30 10:01 to 10:09')
  expect(out).not.toContain('was not seen in')
  expect(out).toContain('1 of 1 image ran unverified, 1 of them under break-glass')
})

test.each([
  ['backwards and twice', [...LOG, ...LOG].toReversed()],
  ['from CloudWatch', [{ events: LOG.map((each) => ({ message: JSON.stringify(each) })) }]],
])('events that come %s give the same report', async (_, lines) => {
  expect(await read(lines)).toEqual(await read(LOG))
})

const answered = (code: number, message?: string) => ({ responseStatus: { code, message } })
const DIGEST = `sha256:${'a'.repeat(64)}`

// biome-ignore format: one row per line
test.each<[string, unknown[], string, string[]]>([
  ['leaves out what was denied', [label(2, 'added', answered(403)), pod(IMAGE, answered(409))], '', []],
  ['leaves out what a webhook denied', [pod(IMAGE, answered(400, 'admission webhook "a.b.c" denied the request: no'))], '', []],
  ['leaves out what a webhook did not answer', [pod(IMAGE, answered(500, 'Internal error occurred: failed calling webhook "a.b.c": EOF'))], '', []],
  ['counts what was stored before its answer failed', [label(2, 'added', answered(406)), pod(IMAGE, answered(400, 'Unable to convert to Table as requested: admission webhook "a"'))], '', ['jane added', `jane ${IMAGE}`]],
  ['counts what etcd may have stored', [pod(IMAGE, answered(500, 'etcdserver: request timed out'))], '', [`jane ${IMAGE}`]],
  ['counts what timed out', [pod(IMAGE, answered(504))], '', [`jane ${IMAGE}`]],
  ['names both users of an impersonation', [label(2, 'added', { impersonatedUser: { username: 'ops' } })], '', ['jane as ops added']],
  ['keeps users apart', [pod(IMAGE), pod(IMAGE, { user: { username: 'joe' } })], '', [`jane ${IMAGE}`, `joe ${IMAGE}`]],
  ['reads no event inside a request', [audited(1, {}, { message: JSON.stringify(LOG[1]), requestObject: LOG[1] })], '', []],
  ['keeps to the period', LOG, '--since 2026-11-30T10:04:00Z', ['jane removed']],
  ['keeps to the clusters', LOG, '--cluster dev', []],
  ['finds a digest', [pod(`a:1@${DIGEST} b:1`)], `--image ${DIGEST}`, ['jane a:1']],
])('it %s', async (_, lines, flags, expected) => {
  const { breakGlass, images } = await read(lines, flags)
  expect([
    ...breakGlass.map(({ user, change }) => `${user} ${change}`),
    ...images.flatMap(({ image, places }) => places.map(({ user }) => `${user} ${image}`)),
  ]).toEqual(expected)
})

test("an audit event in the functions' log, which any Pod could have printed, is not read", async () => {
  const { out } = await run(LOG, '- --cluster prod')
  expect(out).toContain('Break-glass between two runs was not seen in prod.')
  expect(out).not.toContain('jane')
})

test("an audit log without an event is a gap beside another API server's", async () => {
  const { gaps } = await read(LOG, '--audit-log prod=/dev/null')
  expect(gaps).toContainEqual(
    expect.objectContaining({ message: expect.stringContaining('/dev/null has no event') }),
  )
})

test.each([
  ['a log of another format', [{ protoPayload: {} }], 'has no event of audit.k8s.io/v1'],
  [
    'a Pod without images',
    [pod(undefined)],
    'all images of these Pods under break-glass: prod/billing/hotfix',
  ],
  ['images that were cut off', [pod('a:1 b:'.padEnd(10_240, '1'))], 'does not name all images'],
  ['an event without a user', [label(2, 'added', { user: {} })], 'a field of the event is missing'],
  ['an unknown change', [label(2, 'moved')], 'a field of the event is missing'],
])('%s is a gap', async (_, lines, message) => {
  const { gaps, images } = await read(lines)
  expect(gaps).toContainEqual(
    expect.objectContaining({ type: 'log', message: expect.stringContaining(message) }),
  )
  expect(images.filter(({ image }) => image.startsWith('b:'))).toEqual([])
})

test.each([
  ['csv', /(^|[,;])"*=/m],
  ['html', '<marquee'],
  ['text', '\u001b'],
])('%s has the change before the image, and the user stays text', async (format, active) => {
  const user = { username: '=1;=2;"=3</script><marquee>\u001b[2J' }
  const { out } = await report([pod(IMAGE, { user }), label(2, 'added', { user })], `-o ${format}`)
  expect(out).toMatch(/marquee.*added the label.*hotfix:1.*requested by.*marquee/s)
  expect(out).not.toMatch(active)
})
