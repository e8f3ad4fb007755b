import { expect, test } from 'vitest'
import { SECRETS, testIgnored } from './secret-files.ts'

test('the secrets of the manual are found in its prose, its commands and their output', () => {
  const some = ['tokens/NAME.token', 'new.key', 'secrets.env', 'applied.yaml', 'out/webhooks.yaml']
  expect(SECRETS).toEqual(expect.arrayContaining(some))
})

testIgnored([['--local-key', undefined]])
