import { expect, test } from 'vitest'
import { type Asked, callOf } from './api-server.ts'
import { ADDRESS, ALL, about, getWebhooks, NETWORKING } from './own-requests-fixtures.ts'
import type { PolicyText } from './policies.ts'

test.each<[string, PolicyText, Partial<Asked>, boolean]>([
  ['its IPAddress to a wildcard', about(NETWORKING, '*'), {}, false],
  ['the IPAddress of a user with its name', ALL, { groups: ['system:authenticated'] }, true],
])('whether the API server sends %s', async (_, policy, request, isSent) => {
  const calls = (await getWebhooks(policy)).map((each) => callOf(each, { ...ADDRESS, ...request }))
  expect(calls).not.toContain('refused')
  expect(calls.some((call) => call !== 'not called')).toBe(isSent)
})
