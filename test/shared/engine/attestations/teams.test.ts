import { expect, test } from 'vitest'
import { useWorld } from './setup.ts'
import { decideTwice, passedBy, pushTested, signedBy, withConditions } from './teams-setup.ts'

useWorld()

test('a policy that wants the tests of two teams denies an image that the second has failed', async () => {
  const text = withConditions([passedBy('release'), passedBy('audit')])
  expect(await decideTwice(text, [await pushTested({ release: 'PASSED', audit: 'FAILED' })])).toBe(
    '403',
  )
})

test('a policy with a key that cannot be read admits no image whose payload could be its own', async () => {
  const sum = `${signedBy('retired')} + ${signedBy('release')} > 0`
  const text = withConditions([sum, passedBy('retired', 'release')])
  expect(await decideTwice(text, [await pushTested({ release: 'PASSED' })])).toBe('503')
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
