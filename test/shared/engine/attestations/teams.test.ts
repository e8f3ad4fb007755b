import { expect, test } from 'vitest'
import { useWorld } from './setup.ts'
import { decideTwice, passedBy, pushTested, withConditions } from './teams-setup.ts'

useWorld()

test.each([
  ['admits an image that both have passed', 'PASSED', 'admitted'],
  ['denies one that the second has failed', 'FAILED', '403'],
] as const)('a policy that wants the tests of two teams %s', async (_, audit, expected) => {
  const text = withConditions([passedBy('release'), passedBy('audit')])
  expect(await decideTwice(text, [await pushTested({ release: 'PASSED', audit })])).toBe(expected)
})
