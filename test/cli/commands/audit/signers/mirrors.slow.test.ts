import { expect, onTestFinished, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import { testMirrors } from './mirrors.ts'
import { byRun, list, podOf, push, useProject, world } from './project.ts'

useProject()

testMirrors([
  ['a signature in the mirror alone is found', true, true, false, 'keyless'],
  ['what the mirror lacks proves nothing', false, false, false, 'unknown'],
  ['a mirror that fails may have a signature', false, true, true, 'unknown'],
])

test('a tag without a Pod is resolved at the mirror if the origin must not be asked', async () => {
  const mirror = await startRegistry()
  onTestFinished(() => mirror.close())
  const target = { url: mirror.url, repository: 'acme/cached' }
  const descriptor = await pushImage(target, { text: 'cached', tag: '1.0' })
  const origin = world.registry.host
  await signImage(target, { descriptor, reference: `${origin}/acme/cached` }, [byRun()], 'tag')
  const mirrors = [{ origin, endpoints: [mirror.host], askOrigin: false }]
  const config = { registries: { plainHttp: [origin, mirror.host], mirrors } }
  const spec = { containers: [{ name: 'app', image: `${origin}/acme/cached:1.0` }] }
  const metadata = { name: 'idle', namespace: 'shop', uid: 'idle' }
  const idle = {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata,
    spec: { replicas: 0, template: { spec } },
  }
  expect(await list([idle], { config })).toMatchObject({
    exitCode: 0,
    images: [{ status: 'keyless', digest: descriptor.digest, pods: 0 }],
  })
  expect(world.registry.requests).toEqual([])
})

test('a copy whose digest the origin lacks has a note that says so', async () => {
  const { host } = world.registry
  const copies = [{ prefix: `${host}/acme`, origin: `${host}/vendor` }]
  const config = { registries: { plainHttp: [host], copies } }
  const [changed, same] = [await push([]), await push([])]
  const { repository } = same.target
  await pushImage(
    { ...same.target, repository: repository.replace('acme', 'vendor') },
    { text: repository },
  )
  for (const [image, notes] of [
    [changed, [expect.stringContaining('does not have this digest')]],
    [same, []],
  ] as const) {
    const { images } = await list([podOf(image)], { config })
    expect(images).toMatchObject([{ status: 'unsigned', notes }])
  }
})
