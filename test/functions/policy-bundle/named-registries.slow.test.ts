import { expect, test } from 'vitest'
import type { FetchPort } from '#shared/ports.ts'
import { instance, KEY, PLACE, store, useStore } from './refresher-setup.ts'
import { bundleOf, deploymentOf, forbids } from './setup.ts'

useStore()

/** Every registry has a private address, and no images. */
const inPrivateNetwork: FetchPort = async (url, init) => {
  if (url.startsWith(store.url)) return fetch(url)
  await init.checkPrivate?.()
  return new Response(null, { status: 404 })
}

test('the functions call the registries that the policy bundle in use names', async () => {
  const { config, clock, said, settled } = await instance({}, { fetch: inPrivateNetwork })
  const expression =
    'images.containers.all(each, verifyImageSignatures(each, [attestors.release]) > 0)'
  const denials: string[] = []
  for (const [at, glob] of ['*', 'registry.example/*'].entries()) {
    const spec = { matchImageReferences: [{ glob }], validations: [{ expression }] }
    const published = await deploymentOf([forbids('x', spec)], config)
    store.put(PLACE, await bundleOf(published, KEY, { sequence: at + 1 }))
    clock.now += 120_000
    await said('starts-the-refresh')
    await settled()
    denials.push(await said('1'))
  }
  expect(denials).toEqual([
    expect.stringContaining('resolves to a private address'),
    expect.stringContaining('404'),
  ])
})
