import { expect, test } from 'vitest'
import { getUrlHashes } from '#cli/common/webhooks/url-hashes.ts'
import { keyAttestor } from '#test/shared/policy/documents.ts'
import { denied, instance, OTHER_KEY, useStore } from './refresher-setup.ts'
import { deploymentOf, forbids } from './setup.ts'

useStore()

const UNAVAILABLE = expect.stringContaining('the policy bundle is not available')
const FOREIGN = `validate/tags/${await getUrlHashes({ policies: [] })}`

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

test('embedded policies do not stand in for those that have only replaced a key', async () => {
  const { ask, config } = await instance()
  const attestors = [keyAttestor('release', { data: OTHER_KEY.pem })]
  const hashes = await getUrlHashes(await deploymentOf([forbids('built', { attestors })], config))
  expect((await ask('fine', `validate/tags/${hashes}`)).said).toEqual(UNAVAILABLE)
})

test('embedded policies answer their own webhooks, and those without hashes', async () => {
  const { ask, deployment } = await instance()
  for (const path of [`validate/tags/${await getUrlHashes(deployment)}`, 'validate/tags']) {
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
