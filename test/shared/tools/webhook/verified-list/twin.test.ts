import { expect, test } from 'vitest'
import { DIGEST } from './filter-setup.ts'
import { BLOCK, findCalled, POLICY, podOf, TAG, VENDOR } from './twin-fixtures.ts'

test.each<[string, string, string[]]>([
  ['an exempt tag goes to the twin of a block', TAG, ['twin Ignore']],
  ['an exempt digest makes no call', TAG + DIGEST, []],
])('a listed Pod with %s', async (_, image, expected) => {
  expect(await findCalled([POLICY, VENDOR, BLOCK], podOf(image))).toEqual(expected)
})
