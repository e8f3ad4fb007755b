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

test.each([
  ['a key that cannot be read', `${signedBy('release', 'retired')} in [1, 2]`, '503'],
  ['an attestor that is skipped', `${signedBy('release')} > 0 && ${signedBy('audit')} >= 0`, '403'],
])(
  '`required` takes no evidence from an image that only %s lets `exists` reach',
  async (_, test, expected) => {
    const validations = [{ expression: `images.containers.exists(image, ${test})` }]
    const images = [await pushTested({}), await pushTested({})]
    expect(await decideTwice(withConditions([], { validations }), images)).toBe(expected)
  },
)
