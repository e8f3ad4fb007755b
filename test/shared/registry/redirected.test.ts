import { describe, expect, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import type { FetchPort } from '#shared/ports.ts'
import type { RegistryClientOptions } from '#shared/registry/client.ts'
import { client, codeOf, manifestUnknown, never, start, target } from './setup.ts'

const FRONT = 'registry.vendor.example'
const LOGIN = { username: 'shop', password: 'secret' }
const WITH_LOGIN = { credentials: async () => ({ kind: 'basic' as const, ...LOGIN }) }
const OTHER = `sha256:${'a'.repeat(64)}`
const repository = { host: FRONT, repository: 'vendor/app' }

/** A vendor's domain, answered in this process, that redirects to a registry with anonymous tokens. */
async function open(
  options: Partial<RegistryClientOptions> = {},
  { anonymousPull = true, hides = /^$/ } = {},
) {
  const back = await start({ auth: { kind: 'bearer', ...LOGIN, anonymousPull } })
  const { digest } = await pushImage(target(back, LOGIN), { text: 'app', tag: '1' })
  back.requests.length = 0
  const fetchAny: FetchPort = async (address, init) => {
    const { host, pathname } = new URL(address)
    if (host === back.host)
      return init.headers?.authorization && hides.test(pathname)
        ? manifestUnknown()
        : fetch(address, init)
    if (host !== FRONT) throw new Error(`the test would have called ${address}`)
    const location = back.url + pathname.replace('vendor/app', 'app')
    return new Response(null, { status: 307, headers: { location } })
  }
  const session = client([back], { fetch: fetchAny, ...options }).session(never())
  return { back, digest, session, signatures: `${digest.replace(':', '-')}.sig` }
}

describe('a registry that redirects to one with anonymous tokens', () => {
  test.each([
    ['without a login', {}],
    ['with a login, which stays behind', WITH_LOGIN],
  ])('is read %s', async (_, options) => {
    const { back, digest, session } = await open(options)
    expect((await session.manifest(repository, '1'))?.descriptor.digest).toBe(digest)
    expect(await session.manifest(repository, digest)).toBeDefined()
    const tokens = back.requests.filter(({ url }) => url.startsWith('/token'))
    expect(tokens.map(({ headers }) => headers.authorization)).toEqual([undefined])
    expect(
      back.requests.filter(({ headers }) => /^basic/i.test(headers.authorization ?? '')),
    ).toEqual([])
  })

  test('shows that an image has no signature, once it has served the image to the same token', async () => {
    const { digest, session, signatures } = await open()
    expect(await session.manifest(repository, signatures)).toBeUndefined()
    expect(await session.referrers(repository, digest)).toMatchObject({ descriptors: [] })
  })

  test.each([
    [
      'the config has a login for the repository',
      WITH_LOGIN,
      /^$/,
      'the login for the image is not sent there',
    ],
    ['the token is not shown the image', {}, /manifests/, 'may hide the repository'],
  ])('cannot tell that if %s', async (_, options, hides, text) => {
    const { back, digest, session, signatures } = await open(options, { hides })
    for (const look of [
      () => session.manifest(repository, signatures),
      () => session.referrers(repository, digest),
    ])
      await expect(look()).rejects.toThrow(new RegExp(`redirects to ${back.host}/app, .*${text}`))
  })

  test('cannot tell it about an image that the other registry lacks', async () => {
    const { session } = await open()
    const tag = `${OTHER.replace(':', '-')}.sig`
    expect(await codeOf(session.manifest(repository, tag))).toBe('REGISTRY_UNAUTHORIZED')
  })

  test('is refused, with the name of the other host, if that wants a login', async () => {
    const { back, session } = await open(WITH_LOGIN, { anonymousPull: false })
    await expect(session.manifest(repository, '1')).rejects.toThrow(back.host)
  })

  test('is not followed to an address that the config does not allow', async () => {
    const { back, session } = await open({ plainHttpHosts: [] })
    expect(await codeOf(session.manifest(repository, '1'))).toBe('REGISTRY_FORBIDDEN_ADDRESS')
    expect(back.requests).toEqual([])
  })
})

test.each([
  ['Docker Hub without a login', 'registry-1.docker.io', {}, true],
  ['Docker Hub with a login', 'registry-1.docker.io', WITH_LOGIN, false],
  ['another registry', FRONT, {}, false],
])('a 429 of %s advises a login only if that helps', async (_, host, options, isAdvised) => {
  const limiting: FetchPort = async () =>
    new Response('', { status: 429, headers: { 'retry-after': '3600' } })
  const session = client([], { fetch: limiting, ...options }).session(never())
  const error = await session
    .manifest({ host, repository: 'library/redis' }, '7')
    .catch((thrown) => thrown)
  expect(error).toMatchObject({ code: 'REGISTRY_THROTTLED', status: 429 })
  expect(error.message.includes('add a login for docker.io')).toBe(isAdvised)
})
