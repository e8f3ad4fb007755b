import { describe, expect, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { pushBlob } from '#cli/emulators/publish/push.ts'
import type { FetchPort } from '#shared/ports.ts'
import { app, client, codeOf, never, paths, reference, start, target } from '../setup.ts'

describe('sessions', () => {
  test('identical calls under way are made once', async () => {
    const registry = await start()
    const image = await pushImage(target(registry), { text: 'one', tag: 'v1' })
    const blob = await pushBlob(target(registry), Buffer.from('hello'))
    registry.requests.length = 0
    const session = client([registry]).session(never())
    await Promise.all(
      [1, 2, 3].flatMap(() => [
        session.resolve(reference(registry, { tag: 'v1' })),
        session.manifest(app(registry), image.digest),
        session.blob(app(registry), blob, 100),
        session.referrers(app(registry), image.digest),
      ]),
    )
    expect(paths(registry).sort()).toEqual([
      `GET /v2/app/blobs/${blob.digest}`,
      `GET /v2/app/manifests/${image.digest}`,
      `GET /v2/app/referrers/${image.digest}`,
      'HEAD /v2/app/manifests/v1',
    ])
    expect(session.calls).toBe(4)
  })

  test('a failure is shared in a session and forgotten with it', async () => {
    const registry = await start()
    registry.failures.add({ kind: 'status', status: 400 }, { times: 1 })
    const registries = client([registry])
    const session = registries.session(never())
    const twice = [session.manifest(app(registry), 'v1'), session.manifest(app(registry), 'v1')]
    expect(await Promise.all(twice.map(codeOf))).toEqual([
      'REGISTRY_UNREACHABLE',
      'REGISTRY_UNREACHABLE',
    ])
    expect(registry.requests).toHaveLength(1)
    expect(await registries.session(never()).manifest(app(registry), 'v1')).toBeUndefined()
  })

  test('two sessions share no call that is under way, and the end of one does not end the other', async () => {
    const registry = await start()
    const image = await pushImage(target(registry), { text: 'one', tag: 'v1' })
    const silent: FetchPort = () => new Promise(() => undefined)
    const ports = [silent, fetch]
    const registries = client([registry], {
      fetch: (url, init) => (ports.shift() ?? fetch)(url, init),
    })
    const ending = new AbortController()
    const first = codeOf(registries.session(ending.signal).manifest(app(registry), 'v1'))
    // Its request is under way once every step that can be taken has been.
    await new Promise(setImmediate)
    const second = await registries.session(never()).manifest(app(registry), 'v1')
    ending.abort()
    expect(second?.descriptor).toEqual(image)
    expect(await first).toBe('DEADLINE_EXCEEDED')
    expect(ports).toEqual([])
  })

  test('at most six requests are under way at once', async () => {
    const registry = await start()
    let open = 0
    let most = 0
    const counting: typeof fetch = async (url, init) => {
      open++
      most = Math.max(most, open)
      const response = await fetch(url, init)
      const body = await response.arrayBuffer()
      open--
      return new Response(body, { status: response.status, headers: response.headers })
    }
    const session = client([registry], {
      fetch: (url, init) => counting(url, init),
    }).session(never())
    const tags = Array.from({ length: 40 }, (_, n) => `v${n}`)
    await Promise.all(tags.map((tag) => session.manifest(app(registry), tag)))
    expect(most).toBe(6)
    // One more request shows that the repository is not hidden.
    expect(session.calls).toBe(41)
  })
})
