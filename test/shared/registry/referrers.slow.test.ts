import { describe, expect, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { OCI_INDEX, pushManifest, pushReferrer } from '#cli/emulators/publish/push.ts'
import type { InjectedFailure } from '#cli/emulators/registry/failures.ts'
import type { FetchPort } from '#shared/ports.ts'
import { allowTimeout, useHeldTimers } from '#test/fakes/timers.ts'
import { app, client, codeOf, never, start, target } from './setup.ts'

useHeldTimers()

const SBOM = {
  artifactType: 'application/vnd.example.sbom',
  layers: [{ mediaType: 'text/plain', bytes: Buffer.from('sbom') }],
}
const NONE = { descriptors: [], omitted: 0, fromTag: [] }
const HTML = { 'content-type': 'text/html' }

/** Where GHCR sends a request for referrers: a page of github.com, with the digest cut off. */
const WEB_PAGE = () => '/-/v2/packages/container/package/shop%2Fapp%2Freferrers%2Fsha256'
const SAME_API = (digest: string) => `/v2/app/referrers/${digest}`

/** A registry that redirects the referrers of its image to another server. */
async function redirecting(path: (digest: string) => string, error?: InjectedFailure) {
  const registry = await start({ referrersApi: false })
  const other = await start()
  const image = await pushImage(target(registry), { text: 'one' })
  const headers = { location: `${other.url}${path(image.digest)}` }
  registry.failures.add({ kind: 'status', status: 303, headers }, { on: /referrers/ })
  if (error !== undefined) other.failures.add(error)
  const list = (options = {}, signal = never()) =>
    client([registry, other], options).session(signal).referrers(app(registry), image.digest)
  return { registry, other, image, list }
}

const status = (status: number): InjectedFailure => ({ kind: 'status', status, headers: HTML })

/** `code` is the error that stands if the server is the registry's API. */
const NO_INDEX: { name: string; error: InjectedFailure; code?: string }[] = [
  { name: 'throttles', error: status(429), code: 'REGISTRY_THROTTLED' },
  { name: 'fails', error: status(502), code: 'REGISTRY_UNREACHABLE' },
  { name: 'asks for a login', error: status(401), code: 'REGISTRY_UNREACHABLE' },
  { name: 'refuses', error: status(403), code: 'REGISTRY_UNREACHABLE' },
  { name: 'cuts the connection', error: { kind: 'down' }, code: 'REGISTRY_UNREACHABLE' },
  { name: 'redirects for ever', error: { kind: 'redirect-loop' }, code: 'REGISTRY_UNREACHABLE' },
  { name: 'has no such page', error: status(404), code: 'REGISTRY_UNREACHABLE' },
  { name: 'has no such API', error: { kind: 'status', status: 404 } },
  { name: 'shows a page', error: status(200), code: 'REGISTRY_UNREACHABLE' },
]

describe('referrers that are redirected to a web page', () => {
  test.each(NO_INDEX)('come from the fallback tag when it $name', async ({ error }) => {
    const { registry, image, list } = await redirecting(WEB_PAGE, error)
    expect(await list()).toEqual(NONE)
    const pushed = await pushReferrer(target(registry), image, SBOM)
    expect(await list()).toMatchObject({ descriptors: [pushed], omitted: 0 })
  })

  test('ask it once, and without the login', async () => {
    const { registry, other, list } = await redirecting(WEB_PAGE, status(429))
    const headers = { 'www-authenticate': 'Basic realm="r"' }
    const challenging: FetchPort = async (url, init) =>
      url.startsWith(registry.url) && !new Headers(init.headers).has('authorization')
        ? new Response(null, { status: 401, headers })
        : fetch(url, init)
    const credentials = async () => ({ kind: 'basic', username: 'u', password: 'p' })
    expect(await list({ fetch: challenging, credentials })).toEqual(NONE)
    expect(other.requests.map(({ headers }) => headers.authorization)).toEqual([undefined])
  })

  test('do not wait for it as long as for a registry', async () => {
    const { list } = await redirecting(WEB_PAGE, { kind: 'stall' })
    allowTimeout(1000)
    expect(await list({ callTimeoutMs: 3_600_000 })).toEqual(NONE)
  })

  test('do not ask it at an address that is not allowed', async () => {
    const { registry, other, list } = await redirecting(WEB_PAGE)
    expect(await list({ plainHttpHosts: [registry.host] })).toEqual(NONE)
    expect(other.requests).toEqual([])
  })

  test('cannot be told when the fallback tag cannot be read either', async () => {
    const { registry, list } = await redirecting(WEB_PAGE, status(429))
    registry.failures.add(status(503), { on: /manifests/ })
    expect(await codeOf(list())).toBe('REGISTRY_UNREACHABLE')
  })

  test('cannot be told when the request ends meanwhile', async () => {
    const { other, list } = await redirecting(WEB_PAGE, { kind: 'stall' })
    const request = new AbortController()
    const ending: FetchPort = (url, init) => {
      if (url.startsWith(other.url)) request.abort()
      return fetch(url, init)
    }
    expect(await codeOf(list({ fetch: ending }, request.signal))).toBe('DEADLINE_EXCEEDED')
  })

  test('are those of an index that it gives', async () => {
    const listed = { mediaType: OCI_INDEX, digest: `sha256:${'1'.repeat(64)}`, size: 7 }
    const body = JSON.stringify({ manifests: [listed] })
    const headers = { 'content-type': OCI_INDEX }
    const { list } = await redirecting(WEB_PAGE, { kind: 'status', status: 200, headers, body })
    expect(await list()).toEqual({ descriptors: [listed], omitted: 0 })
  })
})

describe('referrers that are redirected to the API of another registry', () => {
  test('come from there', async () => {
    const { other, image, list } = await redirecting(SAME_API)
    const pushed = await pushReferrer(target(other), image, SBOM)
    expect(await list()).toMatchObject({ descriptors: [pushed], omitted: 0 })
  })

  test.each(NO_INDEX)('come from a fallback tag when it $name', async ({ error }) => {
    const { registry, image, list } = await redirecting(SAME_API, error)
    const pushed = await pushReferrer(target(registry), image, SBOM)
    expect(await list()).toMatchObject({ descriptors: [pushed], omitted: 0 })
  })

  test.each(NO_INDEX)(
    'are none without a fallback tag only if it has no such API: it $name',
    async ({ error, code = 'no error' }) => {
      const { list } = await redirecting(SAME_API, error)
      expect(await codeOf(list())).toBe(code)
    },
  )
})

test('a redirect within the registry that ends in throttling cannot tell', async () => {
  const registry = await start()
  registry.failures.add({ kind: 'redirect', to: '/busy' }, { on: /referrers/ })
  registry.failures.add(status(429), { on: /busy/ })
  const session = client([registry]).session(never())
  const listed = session.referrers(app(registry), `sha256:${'2'.repeat(64)}`)
  expect(await codeOf(listed)).toBe('REGISTRY_THROTTLED')
})

describe('a fallback tag', () => {
  const subject = `sha256:${'2'.repeat(64)}`
  const listed = { mediaType: OCI_INDEX, digest: `sha256:${'1'.repeat(64)}`, size: 7 }
  const holding = async (content: object | string, mediaType: string) => {
    const registry = await start({ referrersApi: false })
    const bytes = Buffer.from(typeof content === 'string' ? content : JSON.stringify(content))
    await pushManifest(target(registry), bytes, { tag: subject.replace(':', '-'), mediaType })
    return client([registry]).session(never()).referrers(app(registry), subject)
  }

  test.each([
    {
      name: 'an image lists none',
      type: 'application/vnd.oci.image.manifest.v1+json',
      content: { config: {}, layers: [listed] },
      descriptors: [],
    },
    {
      name: 'a manifest of an unknown kind lists none',
      type: 'application/vnd.docker.distribution.manifest.v1+json',
      content: { schemaVersion: 1, fsLayers: [] },
      descriptors: [],
    },
    {
      name: 'an index without a list lists none',
      type: OCI_INDEX,
      content: { manifests: null },
      descriptors: [],
    },
    { name: 'no JSON lists none', type: OCI_INDEX, content: '{"manifests":[', descriptors: [] },
    {
      name: 'a Docker manifest list is read like an index',
      type: 'application/vnd.docker.distribution.manifest.list.v2+json',
      content: { manifests: [listed] },
      descriptors: [listed],
    },
  ])('that holds $name', async ({ type, content, descriptors }) => {
    const fromTag = descriptors.map(({ digest }) => digest)
    expect(await holding(content, type)).toEqual({ descriptors, omitted: 0, fromTag })
  })
})
