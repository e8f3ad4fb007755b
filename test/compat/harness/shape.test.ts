import { expect, test } from 'vitest'
import { createComparison } from './shape.mjs'

const findMissing = createComparison({ varying: /^ms$/, opaque: /^object$/ })

const outcome = (status: string, message: string) => ({
  outcomes: JSON.stringify({ signed: { status, message } }),
})
const lint = (file: string, changes = {}) => ({
  code: 'NOTE',
  file,
  severity: 'warning',
  message: 'a b',
  ...changes,
})
const sarif = (uri: string) => ({
  ruleId: 'NOTE',
  locations: [{ physicalLocation: { artifactLocation: { uri } } }],
})

test.each([
  ['a new member', { a: 1 }, { a: 1, b: 2 }],
  ['a new item, and another order', ['a b', 'c'], ['d', 'c', 'a b']],
  ['a reworded message', { message: 'not signed' }, { message: 'has no signature' }],
  ['a reworded warning in a list', { warnings: ['it is old'] }, { warnings: ['it is stale'] }],
  ['another time', { at: 'on 2026-01-02T03:04:05Z' }, { at: 'on 2027-01-02T03:04:05.6Z' }],
  ['another value that varies', { ms: 1 }, { ms: 2 }],
  ['a reworded reason and fix', { reasons: ['a b'], fix: 'c d' }, { reasons: ['e f'], fix: 'g h' }],
  ['a reworded message in an annotation', outcome('fail', 'a b'), outcome('fail', 'c d')],
  [
    'other counts of registry calls',
    { calls: { registry: 3 }, registryCalls: 3 },
    { calls: { registry: 4 }, registryCalls: 0 },
  ],
  [
    'a finding that has moved, is reworded and has a new member',
    { findings: [lint('a.yaml'), lint('b.yaml')] },
    { findings: [lint('c.yaml'), lint('b.yaml'), lint('a.yaml', { message: 'c d', rule: 'x' })] },
  ],
  ['another content of an opaque member', { object: { a: 1 } }, { object: {} }],
])('accepts %s', (_, before, now) => {
  expect(findMissing(before, now)).toEqual([])
})

test.each([
  ['another item with a space', ['add /a'], ['remove /b'], '$[0]: was "add /a", is "remove /b"'],
  ['the same in a nested list', [['a b']], [['c d']], '$[0][0]: was "a b", is "c d"'],
  [
    'the same in a member of an item',
    [{ expression: 'a == 1' }],
    [{ expression: 'a != 1' }],
    '$[0].expression: was "a == 1", is "a != 1"',
  ],
  ['another long text', { a: 'x'.repeat(201) }, { a: 'y' }, `$.a: was "${'x'.repeat(199)}, is "y"`],
  ['one of two equal items gone', ['a b', 'a b'], ['a b'], '$[1]: is not there any more'],
  ['an emptied message', { message: 'a b' }, { message: '' }, '$.message: was "a b", is ""'],
  [
    'another code as a reason',
    { reason: 'Gone' },
    { reason: 'a b' },
    '$.reason: was "Gone", is "a b"',
  ],
  [
    'another type of a value that varies',
    { ms: 1 },
    { ms: '1' },
    '$.ms: was a number, is a string',
  ],
  [
    'a member gone below a name that varies',
    { ms: { a: 1 } },
    { ms: {} },
    '$.ms.a: is not there any more',
  ],
  [
    'a finding that is gone once, whatever stands in its place',
    { findings: [lint('a.yaml'), lint('b.yaml')] },
    { findings: [lint('a.yaml'), lint('c.yaml', { severity: 'error' })] },
    '$.findings[code=NOTE file=b.yaml]: is not there any more',
  ],
  [
    'a finding with another code',
    { findings: [lint('a.yaml')] },
    { findings: [lint('a.yaml', { code: 'OTHER' })] },
    '$.findings[code=NOTE file=a.yaml]: is not there any more',
  ],
  [
    'another severity of a finding, although another finding is as close',
    { findings: [lint('a.yaml')] },
    { findings: [lint('b.yaml'), lint('a.yaml', { severity: 'error' })] },
    '$.findings[code=NOTE file=a.yaml].severity: was "warning", is "error"',
  ],
  [
    'one of two findings with the same identity gone',
    { findings: [lint('a.yaml'), lint('a.yaml')] },
    { findings: [lint('b.yaml'), lint('a.yaml')] },
    '$.findings[code=NOTE file=a.yaml]: is not there any more',
  ],
  [
    'a renamed member of a problem',
    { problems: [{ type: 'drift', fix: 'a b' }] },
    { problems: [{ type: 'drift', advice: 'a b' }] },
    '$.problems[type=drift].fix: is not there any more',
  ],
  [
    'a result of SARIF that is gone',
    { results: [sarif('a.yaml')] },
    { results: [sarif('b.yaml')] },
    '$.results[ruleId=NOTE uri=a.yaml]: is not there any more',
  ],
  [
    'another status in an annotation',
    outcome('fail', 'a b'),
    outcome('error', 'c d'),
    '$.outcomes.signed.status: was "fail", is "error"',
  ],
  [
    'an annotation that is cut off',
    { a: '{"b":1}' },
    { a: '{"' },
    String.raw`$.a: was "{\"b\":1}", is "{\""`,
  ],
  [
    'another code beside a reworded message',
    { code: 403, message: 'a b' },
    { code: 503, message: 'c d' },
    '$.code: was 403, is 503',
  ],
  [
    'another registry',
    { registry: 'a.test' },
    { registry: 'b.test' },
    '$.registry: was "a.test", is "b.test"',
  ],
  [
    'a count of registry calls gone',
    { registryCalls: 3 },
    {},
    '$.registryCalls: is not there any more',
  ],
  ['another count of other calls', { kmsCalls: 0 }, { kmsCalls: 1 }, '$.kmsCalls: was 0, is 1'],
])('reports %s', (_, before, now, line) => {
  expect(findMissing(before, now)).toEqual([line])
})
