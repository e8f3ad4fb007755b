import { expect, test } from 'vitest'
import { formatUrlHashes } from '#shared/policy/url-hashes.ts'
import { denied, instance, useStore } from './refresher-setup.ts'

useStore()

const UNAVAILABLE = expect.stringContaining('the policy bundle is not available')
const pathOf = (name: string, policySet: string) =>
  `validate/${name}/${formatUrlHashes({ policySet, selector: '', labelWebhooks: '' })}`
const FOREIGN = pathOf('tags', '0'.repeat(12))

test('a stale webhook is judged by the policies of the bundle', async () => {
  const { ask, put } = await instance()
  await put('published')
  for (const path of [FOREIGN, 'validate/renamed']) {
    expect((await ask('published', path)).said).toEqual(denied('published'))
    expect((await ask('built', path)).said).toBe('admitted')
  }
})

test.each([
  ['a foreign hash', FOREIGN],
  ['an unknown name', 'validate/renamed'],
])('an instance that has fallen back on its embedded policies denies %s', async (_, path) => {
  const { ask } = await instance()
  expect((await ask('fine', path)).said).toEqual(UNAVAILABLE)
})

test('embedded policies answer their own webhooks, and those without hashes', async () => {
  const { ask } = await instance()
  for (const path of [pathOf('tags', (await ask('fine')).set), 'validate/tags']) {
    expect((await ask('fine', path)).said).toBe('admitted')
    expect((await ask('built', path)).said).toEqual(denied('built'))
  }
})

test('the contact ends the denials of a bundle, and those for the lack of one', async () => {
  const members = { contact: '#platform' }
  const without = await instance({}, {}, members)
  expect((await without.ask('fine', FOREIGN)).said).toMatch(/not available.*; for help: #platform$/)
  const { ask, put } = await instance({}, {}, members)
  await put('published')
  expect((await ask('published')).said).toMatch(/no published.*; for help: #platform$/)
})
