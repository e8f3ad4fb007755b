import { expect, test } from 'vitest'
import { checkDns } from '#cli/commands/doctor/connection.ts'
import { diagnoseFindings } from '#cli/commands/doctor/findings.ts'
import { listProblems, type Problem } from '#cli/commands/doctor/problems.ts'
import type { PolicyRecord } from '#shared/engine/messages/policy-record.ts'
import { DOCTOR_SAYS } from '#test/sentences/status.ts'

const diagnose = (problems: Problem[]) =>
  [true, false].map(
    (isImageNamed) => diagnoseFindings('validate', 'denied', problems, { isImageNamed }).status,
  )

/** Each message would mislead a reader of texts. */
test.each<[string, string, string, Omit<PolicyRecord, 'policy'>]>([
  ['fail', 'fail', 'a key that KMS lacks', { status: 'error', errors: [{ code: 'KMS_REFUSED' }] }],
  ['fail', 'fail', 'a seal that validate cannot open', { status: 'fail', cause: 'not-sealed' }],
  ['fail', 'fail', 'an error without a known cause', { status: 'error' }],
  ['fail', 'ok', 'a missing image', { status: 'error', errors: [{ code: 'REGISTRY_NOT_FOUND' }] }],
  [
    'fail',
    'warn',
    'a refused repository',
    { status: 'error', errors: [{ code: 'REGISTRY_UNAUTHORIZED', status: 401 }] },
  ],
  ['warn', 'ok', 'a rejection', { status: 'fail' }],
  ['warn', 'warn', 'a field that the test Pod lacks', { status: 'error', cause: 'missing-field' }],
  ['warn', 'warn', 'a policy that failed open', { status: 'failed-open' }],
])('doctor says %s with --image and %s without of %s', (named, generated, _, record) => {
  const message = 'policy not evaluated: tag v1 not found: no such key: a'
  const problems = listProblems({ policies: [{ policy: 'p', message, ...record }] }, 'denied')
  expect(diagnose(problems)).toEqual([named, generated])
})

test.each([
  ['a denial by no policy', undefined, 'annotations not present on object'],
  ['an error before the policies ran', 'INTERNAL' as const, undefined],
])('doctor fails on %s', (_, error, refusal) => {
  expect(diagnose(listProblems({ policies: [], error }, refusal))).toEqual(['fail', 'fail'])
})

test('a host behind a proxy is not looked up', async () => {
  const env = { HTTPS_PROXY: 'http://127.0.0.1:3128' }
  const endpoint = { url: 'https://localhost.test' } as Parameters<typeof checkDns>[0]
  expect(await checkDns(endpoint, { env })).toMatchObject({
    status: 'skip',
    found: expect.stringContaining(DOCTOR_SAYS.resolvedByProxy('127.0.0.1:3128')),
  })
})
