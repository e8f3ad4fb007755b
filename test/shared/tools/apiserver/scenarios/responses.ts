import type { JsonObject, JsonValue } from '#shared/json.ts'
import { IDLE, IGNORE, labels, type Row, type Scenario } from './scenario.ts'

const says = (answer: JsonObject | JsonObject[], fields = {}): Scenario => ({
  hooks: { a: { says: answer, ...fields } },
})
const http = (status: number, body: JsonValue, headers = {}) => ({
  http: { status, body, headers },
})
const TEXT = { 'content-type': 'text/plain' }
const BETA = { admissionReviewVersions: ['v1beta1', 'v1'] }

export const RESPONSES: Row[] = [
  [
    'a denial stops later webhooks, also under Ignore',
    { hooks: { a: { ...IGNORE, says: { allowed: false } }, b: {} } },
    '400 a',
    'without explanation',
  ],
  [
    'a denial keeps its code, and its reason stands in for a message',
    says({ allowed: false, status: { code: 418, reason: 'Teapot' } }),
    '418 a',
    'denied the request: Teapot',
  ],
  ['an answer has to carry the uid', says({ uid: 'other' }), '500 a', 'expected response.uid'],
  ['an answer has to name its kind', says({ kind: null }), '500 a', 'expected webhook response'],
  [
    'an answer has to name its version',
    says({ apiVersion: null }),
    '500 a',
    'expected webhook response',
  ],
  [
    'an answer in another version is not converted',
    says({ apiVersion: 'admission.k8s.io/v1' }, BETA),
    '500 a',
    'unknown conversion',
  ],
  [
    'v1beta1 checks neither uid nor patchType',
    says({ ...labels('a').says, uid: null, patchType: 'Other' }, BETA),
    '201 a',
    'allowed with a patch',
  ],
  [
    'a patch needs its type',
    says({ patch: [], patchType: null }),
    '500 a',
    'but not response.patchType',
  ],
  [
    'a validating webhook may not patch',
    { hooks: { v: IDLE } },
    '500 v',
    'may not return response.patch',
  ],
  ['a patch has to be base64', says({ patchBase64: 'ab!d' }), '500 a', 'illegal base64'],
  ['base64 needs its padding', says({ patchBase64: 'W10' }), '500 a', 'illegal base64'],
  ['the text "true" does not allow', says({ allowed: 'true' }), '500 a', 'of type bool'],
  ['field names are case-sensitive', says({ allowed: null, extra: { Allowed: true } }), '400 a'],
  ['warnings have to be strings', says({ warnings: [1] }), '500 a', 'of type string'],
  ['a code has to be a number', says({ status: { code: '403' } }), '500 a', 'of type int32'],
  ['an empty object is no answer', says(http(200, {})), '500 a', 'response was absent'],
  ['null is no answer', says(http(200, 'null')), '500 a', 'response was absent'],
  ['a list is no answer', says(http(200, [])), '500 a', 'cannot unmarshal array'],
  [
    'a web page is no answer',
    says(http(200, '<p>hi</p>', { 'content-type': 'text/html' })),
    '500 a',
    'cannot unmarshal string',
  ],
  [
    'an answer may start with a byte order mark',
    says(http(200, '\ufeff{"response":{"allowed":true}}'), BETA),
    '201 a',
  ],
  ['an answer may be YAML', says(http(200, 'response: {allowed: true}'), BETA), '201 a'],
  [
    'a Status is no answer',
    says(http(200, { apiVersion: 'v1', kind: 'Status', status: 'Failure', message: 'sorry' })),
    '500 a',
  ],
  ['HTTP 202 is a success', says({ code: 202 }), '201 a'],
  ...[204, 207, 304, 403, 404, 406, 410, 413, 415, 422, 500, 503, 504].map(
    (status): Row => [
      `HTTP ${status} is a failed call`,
      says(http(status, status === 204 ? '' : 'oops\n', TEXT)),
      '500 a',
      'failed calling webhook',
    ],
  ),
  [
    'Retry-After is followed ten times',
    says(http(503, '', { 'retry-after': '0' })),
    `500${' a'.repeat(11)}`,
  ],
  ['a 307 repeats the review', says([http(307, '', { location: 'a' }), {}]), '201 a a'],
  [
    'a 302 loses the review',
    says([http(302, '', { location: 'a' }), http(405, '')]),
    '500 a a',
    'does not allow this method',
  ],
  [
    'redirects end after ten requests',
    says(http(308, '', { location: 'a' })),
    `500${' a'.repeat(10)}`,
    'stopped after 10 redirects',
  ],
  [
    'a warning is shown once, and never with a line break',
    says({ warnings: ['one', 'two\nlines', 'one', ''] }),
    '201 a',
    '"headers":["one"]',
  ],
  [
    'too many warnings are cut',
    says({ warnings: Array.from({ length: 30 }, (_, n) => `${n}`.padEnd(300, 'é')) }),
    '201 a',
    `"${'15'.padEnd(256, 'é')}"]`,
  ],
  [
    'an audit annotation gets the name of its webhook',
    says({ auditAnnotations: { 'a/b': '1', seen: '2' } }),
    '201 a',
    '{"a.hooks.test/seen":"2",',
  ],
]

const HANGS = { timeoutSeconds: 1, says: { hang: true } }

export const TIMEOUTS: Row[] = [
  [
    'a webhook that hangs fails the request',
    { hooks: { a: HANGS } },
    '500 a',
    'timeout=1s\\": context deadline exceeded',
  ],
  [
    'a webhook that hangs under Ignore is passed over',
    { hooks: { v: { ...HANGS, ...IGNORE } } },
    '201 v',
    'failed-open.validating',
  ],
  [
    'a Retry-After beyond the limit is not waited for',
    says(http(429, '', { 'retry-after': '20' }), { timeoutSeconds: 2 }),
    '500 a',
    'context deadline exceeded',
  ],
]
