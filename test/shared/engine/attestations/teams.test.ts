import { expect, test } from 'vitest'
import { useWorld } from './setup.ts'
import { decideTwice, passedBy, pushTested, signedBy, withConditions } from './teams-setup.ts'

useWorld()

test.each([
  ['admits an image that both have passed', 'PASSED', 'admitted'],
  ['denies one that the second has failed', 'FAILED', '403'],
] as const)('a policy that wants the tests of two teams %s', async (_, audit, expected) => {
  const text = withConditions([passedBy('release'), passedBy('audit')])
  expect(await decideTwice(text, [await pushTested({ release: 'PASSED', audit })])).toBe(expected)
})

test.each([
  ['admits an image that does not need it', ['release', 'retired'], 'admitted'],
  ['admits none whose payload could be its own', ['retired', 'release'], '503'],
])('a policy with a key that cannot be read %s', async (_, teams, expected) => {
  const sum = `${signedBy('retired')} + ${signedBy('release')} > 0`
  const text = withConditions([sum, passedBy(...teams)])
  expect(await decideTwice(text, [await pushTested({ release: 'PASSED' })])).toBe(expected)
})
