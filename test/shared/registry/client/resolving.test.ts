import { describe, expect, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { toRepository } from '#shared/registry/resolve.ts'
import { pushMultiArchImage } from '#test/fakes/multi-arch.ts'
import { app, client, codeOf, never, paths, reference, start, target } from '../setup.ts'

describe('resolving an image', () => {
  test('a tag becomes the descriptor of its manifest', async () => {
    const registry = await start()
    const image = await pushImage(target(registry), { text: 'one', tag: 'v1' })
    const asked = reference(registry, { tag: 'v1' })
    const session = client([registry]).session(never())
    expect(await session.resolve(asked)).toEqual({
      reference: asked,
      repository: app(registry),
      descriptor: image,
    })
    expect(session.calls).toBe(1)
  })

  test('a digest wins over the tag beside it', async () => {
    const registry = await start()
    const one = await pushImage(target(registry), { text: 'one' })
    await pushImage(target(registry), { text: 'two', tag: 'v1' })
    const asked = reference(registry, { tag: 'v1', digest: one.digest })
    const resolved = await client([registry]).session(never()).resolve(asked)
    expect(resolved.descriptor).toEqual(one)
  })

  test('an index keeps its own digest and is not descended into', async () => {
    const registry = await start()
    const { index } = await pushMultiArchImage(target(registry), { text: 'one', tag: 'v1' })
    registry.requests.length = 0
    const asked = reference(registry, { tag: 'v1' })
    const resolved = await client([registry]).session(never()).resolve(asked)
    expect(resolved.descriptor).toEqual(index)
    expect(paths(registry)).toEqual(['HEAD /v2/app/manifests/v1'])
  })

  test('a tag that moves between calls is asked for once in a session', async () => {
    const registry = await start()
    const one = await pushImage(target(registry), { text: 'one', tag: 'v1' })
    const two = await pushImage(target(registry), { text: 'two' })
    registry.failures.add(
      { kind: 'moving-tag', digests: [one.digest, two.digest] },
      { on: /\/v1$/ },
    )
    registry.requests.length = 0
    const session = client([registry]).session(never())
    const asked = reference(registry, { tag: 'v1' })
    const all = await Promise.all([session.resolve(asked), session.resolve(asked)])
    all.push(await session.resolve({ ...asked, text: 'the same in other words' }))
    const digests = new Set(all.map(({ descriptor }) => descriptor.digest))
    expect([...digests]).toEqual([one.digest])
    await session.manifest(app(registry), one.digest)
    expect(paths(registry)).toEqual([
      'HEAD /v2/app/manifests/v1',
      `GET /v2/app/manifests/${one.digest}`,
    ])
  })

  test('a tag that does not exist is a REGISTRY_NOT_FOUND', async () => {
    const registry = await start()
    const session = client([registry]).session(never())
    expect(await codeOf(session.resolve(reference(registry, { tag: 'v1' })))).toBe(
      'REGISTRY_NOT_FOUND',
    )
  })

  test.each([
    {
      name: 'Docker Hub has its API elsewhere',
      registry: 'index.docker.io',
      host: 'registry-1.docker.io',
    },
    {
      name: 'every other host is its own',
      registry: 'Registry.Example:5000',
      host: 'registry.example:5000',
    },
    {
      name: 'no host is taken by substring',
      registry: 'index.docker.io.evil.example',
      host: 'index.docker.io.evil.example',
    },
  ])('$name', ({ registry, host }) => {
    expect(toRepository({ text: '', registry, repository: 'a/b', tag: 'x' })).toEqual({
      host,
      repository: 'a/b',
    })
  })
})
