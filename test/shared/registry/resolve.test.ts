import { describe, expect, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { OCI_MANIFEST } from '#cli/emulators/publish/push.ts'
import type { InjectedFailure } from '#cli/emulators/registry/failures.ts'
import type { LocalRegistryOptions } from '#cli/emulators/registry/server.ts'
import { MAX_MANIFEST_BYTES } from '#shared/limits/registry.ts'
import { app, client, codeOf, never, paths, reference, start, target } from './setup.ts'

const HEAD = 'HEAD /v2/app/manifests/v1'
const GET = 'GET /v2/app/manifests/v1'
const OTHER = `sha256:${'1'.repeat(64)}`

/** A registry with `app:v1`, which answers HEAD with the error. */
async function holding(error?: InjectedFailure, options: LocalRegistryOptions = {}) {
  const registry = await start(options)
  const image = await pushImage(target(registry), { text: 'one', tag: 'v1' })
  registry.requests.length = 0
  if (error !== undefined) registry.failures.add(error, { on: /^HEAD/ })
  const session = client([registry]).session(never())
  const resolve = async (part: { tag?: string; digest?: string } = { tag: 'v1' }) =>
    (await session.resolve(reference(registry, part))).descriptor
  return { registry, image, session, resolve }
}

/** An answer that names another manifest; an undefined header is left out. */
function naming(changes: Record<string, string | undefined> = {}): InjectedFailure {
  const all = {
    'docker-content-digest': OTHER,
    'content-type': OCI_MANIFEST,
    'content-length': '7',
    ...changes,
  }
  return { kind: 'status', status: 200, headers: JSON.parse(JSON.stringify(all)) }
}

describe('resolving by HEAD', () => {
  test('a tag and then its pinned image cost one request, and no pull', async () => {
    const { registry, image, resolve } = await holding()
    expect(await resolve()).toEqual(image)
    expect(await resolve({ tag: 'v1', digest: image.digest })).toEqual(image)
    expect(paths(registry)).toEqual([HEAD])
  })

  test('logs in when it is challenged', async () => {
    const { registry, image, resolve } = await holding(undefined, { auth: { kind: 'bearer' } })
    expect(await resolve()).toEqual(image)
    expect(paths(registry)).toEqual([HEAD, expect.stringContaining('GET /token'), HEAD])
  })

  test.each<{ name: string; error: InjectedFailure }>([
    { name: 'no digest', error: naming({ 'docker-content-digest': undefined }) },
    { name: 'a digest of another kind', error: naming({ 'docker-content-digest': 'sha512:00' }) },
    { name: 'two digests', error: naming({ 'docker-content-digest': `${OTHER}, ${OTHER}` }) },
    { name: 'no length', error: naming({ 'content-length': undefined }) },
    { name: 'the length of its own empty body', error: naming({ 'content-length': '0' }) },
    { name: 'the length of a compressed body', error: naming({ 'content-encoding': 'gzip' }) },
    {
      name: 'a length past the bound',
      error: naming({ 'content-length': `${MAX_MANIFEST_BYTES + 1}` }),
    },
    { name: 'a generic type', error: naming({ 'content-type': 'application/json' }) },
    ...[400, 401, 403, 404, 405, 501].map((status) => ({
      name: `status ${status}`,
      error: { kind: 'status', status } as const,
    })),
  ])('leaves it to a GET when the answer has $name', async ({ error }) => {
    const { registry, image, session, resolve } = await holding(error)
    expect(await resolve()).toEqual(image)
    await resolve({ digest: image.digest })
    await session.manifest(app(registry), image.digest)
    expect(paths(registry)).toEqual([HEAD, GET])
  })

  test.each([
    { kind: 'status', status: 500 },
    { kind: 'status', status: 502 },
    { kind: 'down' },
  ] as const)('is tried again as a GET after %j', async (error) => {
    const { registry, image, resolve } = await holding(error)
    expect(await resolve()).toEqual(image)
    expect(paths(registry)).toEqual([HEAD, GET])
  })

  test('cannot tell after 429, and spends no pull on it', async () => {
    const { registry, resolve } = await holding({ kind: 'status', status: 429 })
    expect(await codeOf(resolve())).toBe('REGISTRY_THROTTLED')
    expect(paths(registry)).toEqual([HEAD, HEAD])
  })

  test('a refusal has the reason that only a GET gives', async () => {
    const { registry, resolve } = await holding()
    registry.failures.add({ kind: 'status', status: 403, body: '{"errors":[{"code":"DENIED"}]}' })
    await expect(resolve()).rejects.toThrow('answered 403 DENIED')
  })

  test('a header never replaces the digest of a pinned image', async () => {
    const { image, resolve } = await holding(naming())
    expect((await resolve()).digest).toBe(OTHER)
    expect(await resolve({ tag: 'v1', digest: image.digest })).toEqual(image)
  })

  test('the manifest behind a digest that a header named is still hashed', async () => {
    const { registry, session, resolve } = await holding()
    const { digest } = await resolve()
    registry.failures.add({ kind: 'wrong-bytes' })
    expect(await codeOf(session.manifest(app(registry), digest))).toBe('REGISTRY_DIGEST_MISMATCH')
  })
})
