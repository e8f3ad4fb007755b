import { expect, test } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { findCalled, POLICY, podOf, TAG, VENDOR } from './twin-fixtures.ts'

test.each<[string, JsonObject, boolean]>([
  ['whose entry has just left the list', podOf(TAG), true],
  ['with a tag that needs a signature', podOf('own.test/web:1'), false],
])('the twin gets a Pod %s, or does not, whatever the list says', async (_, pod, expected) => {
  const called = await findCalled([POLICY, VENDOR], pod, { isListed: false })
  expect(called.includes('twin Ignore')).toBe(expected)
})
