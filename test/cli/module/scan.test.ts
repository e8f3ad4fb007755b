import { expect, test } from 'vitest'
import { fix, type ManifestInput, render, type ScanOptions, scan } from '#cli/module/countersign.ts'
import { REPORT_FORMATS } from '#shared/tools/scan/reports/formats.ts'
import { policy } from '#test/shared/tools/scan/scanned.ts'

const MAP = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a' }, immutable: false }
const TEXT = 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\nimmutable: false\n'
const rule = (expression: string, name = 'p') => ({ ...policy(name, expression) })
const policies = rule('object.immutable == true')
const circle: Record<string, unknown> = { ...MAP }
circle.self = circle

test.each<[string, ManifestInput, string, number]>([
  ['text', TEXT, 'manifests', 4],
  ['text saved on Windows', `\ufeff${TEXT.replaceAll('\n', '\r\n')}`, 'manifests', 4],
  ['a named text', { name: 'a.yaml', text: TEXT }, 'a.yaml', 4],
  ['an object', { ...MAP, data: undefined }, 'manifests', 7],
  [
    'an object with a Date and a bigint',
    [{ ...MAP, metadata: { name: 'a', creationTimestamp: new Date(0), generation: 1n } }],
    'manifests[0]',
    9,
  ],
])('a finding in %s has its place, as plain JSON', async (_, input, file, line) => {
  const report = await scan(input, { policies })
  expect(report.objects[0]?.findings).toMatchObject([{ policy: 'p', place: { file, line } }])
  expect(report).toStrictEqual(JSON.parse(JSON.stringify(report)))
})

test.each<[ScanOptions, string]>([
  [{ user: 'alice', group: 'dev' }, "'dev' in request.userInfo.groups"],
  [{ namespace: 'shop', user: undefined }, "object.metadata.namespace == 'shop'"],
  [{ old: MAP }, "request.operation == 'UPDATE'"],
  [{ operation: 'DELETE' }, "request.operation == 'DELETE'"],
  [{ library: rule('true', 'q'), only: 'q' }, 'false'],
  [{ library: rule('true', 'q'), skip: ['p'] }, 'false'],
])('options %# make a scan pass that otherwise does not', async (options, expression) => {
  const plain = { policies: rule(expression) }
  expect((await scan(MAP, plain)).exitCode).not.toBe(0)
  expect((await scan(MAP, { ...plain, ...options })).exitCode).toBe(0)
})

test.each<[string, ManifestInput, ScanOptions]>([
  ['no policy', MAP, {}],
  ['no manifest', [], { policies }],
  ['a path in place of text', 'deploy/a.yaml', { policies }],
  ['an empty text among the manifests', [TEXT, ''], { policies }],
  ['an empty text among the policies', MAP, { policies: [rule('true'), '\n'] }],
  ['an empty library', MAP, { policies: rule('true'), library: '' }],
  ['an empty old version', MAP, { policies: rule('true'), old: '' }],
  ['broken YAML', `${TEXT}data: [`, { policies }],
])('%s is an error, not an exception', async (_, input, options) => {
  const { exitCode, faults: errors } = await scan(input, options)
  expect([exitCode, errors.length > 0]).toEqual([2, true])
})

test.each<[string, unknown, unknown]>([
  ['unknown option "strcit": expected one of baseline,', MAP, { strcit: undefined }],
  ['unknown option "toString"', MAP, { toString: true }],
  ['options: expected an object, got Array', MAP, [policies]],
  ['options: expected an object, got a long string', MAP, TEXT],
  ['strict: expected true or false, got "false"', MAP, { strict: 'false' }],
  ['kubernetes: expected a string such as "1.33"', MAP, { kubernetes: 1.33 }],
  ['got "1.12"', MAP, { kubernetes: '1.12' }],
  ['only[1]: expected a non-empty string, got null', MAP, { only: ['a', null] }],
  ['operation: expected one of CREATE, UPDATE, DELETE', MAP, { operation: 'GET' }],
  ['signal: expected an AbortSignal, got AbortController', MAP, { signal: new AbortController() }],
  ['group needs user', MAP, { group: 'dev' }],
  ['a CREATE has no old object', MAP, { old: MAP, operation: 'CREATE' }],
  ['manifests: expected text, {name, text} or an object', { files: [TEXT] }, {}],
  ['got Promise', Promise.resolve(TEXT), {}],
  ['manifests.text: expected a string, got Uint8Array', { name: 'a', text: Buffer.from(TEXT) }, {}],
  ['two files are named "a"', Array(2).fill({ name: 'a', text: TEXT }), {}],
  ['manifests.data: expected a JSON value, got Map', { ...MAP, data: new Map() }, {}],
  ['manifests.size: expected a JSON value, got NaN', { ...MAP, size: Number.NaN }, {}],
  ['manifests: circular', circle, {}],
])('a TypeError says: %s', async (message, input, options) => {
  await expect(scan(input as never, options as never)).rejects.toMatchObject({
    name: 'TypeError',
    message: expect.stringContaining(message),
  })
})

test.each([scan, fix])(
  '$name ends with the reason of a signal that a later task aborts',
  async (run) => {
    const controller = new AbortController()
    const options = { policies, signal: controller.signal }
    setTimeout(() => controller.abort('stop'))
    await expect(run(TEXT, options)).rejects.toBe('stop')
    await expect(run(TEXT, options)).rejects.toBe('stop')
  },
)

test('fix returns every manifest, changed or not', async () => {
  const good = TEXT.replace('false', 'true')
  const other = good.replace('name: a', 'name: b')
  expect(await fix([other, TEXT], { policies })).toMatchObject({
    files: [
      { text: other, fixed: 0 },
      { text: good, fixed: 1 },
    ],
    left: [],
    report: { exitCode: 0 },
  })
})

test.each(REPORT_FORMATS)('%s is rendered from a report alone', async (format) => {
  expect(await render(await scan(TEXT, { policies }), format)).toContain('immutable')
})

test('render refuses an unknown format, and a report that was not awaited', async () => {
  const report = scan(TEXT, { policies })
  await expect(render(await report, 'pdf' as never)).rejects.toThrow('format: expected one of text')
  await expect(render(report as never, 'text')).rejects.toThrow('the result of scan, got Promise')
})

test('an empty file is no error', async () => {
  const report = await scan([MAP, { name: 'later.yaml', text: '' }], { policies: rule('true') })
  expect(report.exitCode).toBe(0)
})

test.each(REPORT_FORMATS)('a stored report without coverage is rendered as %s', async (format) => {
  const stored = JSON.stringify({ ...(await scan(MAP, { policies })), coverage: undefined })
  const text = await render(JSON.parse(stored), format)
  if (format === 'json') expect(JSON.parse(text).coverage).toBeNull()
  else expect(text).toContain('not counted')
})
