import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { container, each, expectHidden, NO_LITERAL, object } from './excerpt-fixtures.ts'
import { check, NO_PRIVILEGE, PRIVILEGED, pod, rendered, sample } from './samples.ts'

const WEB = pod('web', PRIVILEGED)
test.each([
  ['flow style', container('securityContext: {privileged: true}'), 'privileged: true'],
  ['CRLF and a byte order mark', `\ufeff${WEB.replaceAll('\n', '\r\n')}`, 'privileged: true'],
  ['CR alone', WEB.replaceAll('\n', '\r'), 'privileged: true'],
  ['JSON with tabs', JSON.stringify(parse(WEB), null, '\t'), '"privileged": true'],
  [
    'one long line',
    `\ufeff${JSON.stringify(parse(pod('a', `      args: [${'😀'.repeat(999)}]\n${PRIVILEGED}`)))}`,
    '"privileged":true',
  ],
])('the carets stand under the field in %s', async (_, text, marked) => {
  const lines = (await rendered('text', await sample(text, [NO_PRIVILEGE]))).split('\n')
  const at = lines.findIndex((line) => line.endsWith('^'))
  expect(lines[at - 1]!.slice(lines[at]!.indexOf('^'), lines[at]!.length)).toBe(marked)
  expect(lines[at - 1]!.length).toBeLessThan(60)
})

test.each([
  ['wide characters', '/日本', 17],
  ['a very long value', 'a'.repeat(5000), 99],
])('the carets are as wide as %s on a terminal', async (_, value, width) => {
  const scan = await sample(container(`workingDir: ${value}`), [
    check('p', each("c.workingDir == '/'"), 'no'),
  ])
  expect((await rendered('text', scan)).match(/\^+/)?.[0]).toHaveLength(width)
})

test('without its file a finding has no excerpt', async () => {
  const text = await rendered('text', await sample(WEB, [NO_PRIVILEGE]), { files: [] })
  expect(text).toContain('app.yaml:9:9: Pod shop/web\n   fail ')
})

test.each([
  ["a Secret's invalid value", object('Secret', 'data:\n  a: hunter2!'), 'true'],
  ['a Secret in flow style', object('Secret', 'data: {a: hunter22}'), 'has(object.data.b)'],
  ['a Secret on one line', JSON.stringify(parse(object('Secret', 'data: {a: hunter22}'))), 'false'],
  [
    'a block scalar',
    object('ConfigMap', 'data:\n  a: |\n    hunter2:\n  b: |\n    hunter2'),
    '!has(object.data.b)',
  ],
  [
    'an env value above the field',
    container('env:\n- value: hunter2\n  name: A'),
    each("c.env.all(e, e.name != 'A')"),
  ],
  [
    'an env value that starts its item',
    container('env:\n- value: hunter2\n  name: A'),
    each('c.env.all(e, has(e.valueFrom))'),
  ],
  [
    'an env value beside the field',
    container('env: [{name: A, value: hunter2}]'),
    each("c.env.all(e, e.name != 'A')"),
  ],
  [
    'an anchored value',
    container('workingDir: &a hunter2\nenv:\n- {name: A, value: *a}'),
    NO_LITERAL,
  ],
])('no format shows %s', (_, text, expression) => expectHidden(text, expression))
