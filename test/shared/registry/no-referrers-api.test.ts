import { expect, test } from 'vitest'
import type { FetchPort } from '#shared/ports.ts'
import { OCI_INDEX, OCI_MANIFEST } from '#shared/registry/manifest.ts'
import { refuse } from '#test/fakes/front-end.ts'
import { client, never } from './setup.ts'

const DIGEST = `sha256:${'1'.repeat(64)}`

/** The referrers at a host that is only ever answered in this process, with a page for the API. */
function list(host: string, noReferrersApi: string[] | undefined, status = 404) {
  const fetch: FetchPort = async (url) => {
    if (url.includes('/referrers/'))
      return new Response('<html>', { status, headers: { 'content-type': 'text/html' } })
    return url.endsWith('/v2/') ? Response.json({}) : refuse(404, 'MANIFEST_UNKNOWN')
  }
  const session = client([], { fetch, noReferrersApi }).session(never())
  return session.referrers({ host, repository: 'app' }, DIGEST)
}

test.each<[string, string[] | undefined]>([
  ['registry.k8s.io', undefined],
  ['registry.k8s.io:443', undefined],
  ['registry.example.com', ['registry.example.com']],
  ['registry-1.docker.io', ['docker.io']],
])('%s has no referrers if noReferrersApi is %j', async (host, named) => {
  expect(await list(host, named)).toMatchObject({ descriptors: [] })
})

test.each<[string, string[] | undefined, string]>([
  ['registry.k8s.io', [], '["registry.k8s.io"]'],
  ['registry.k8s.io.example.com', undefined, '["registry.k8s.io.example.com"]'],
  ['a.example.com:5000', ['a.example.com'], '["a.example.com","a.example.com:5000"]'],
])('the page of %s is an error if noReferrersApi is %j', async (host, named, value) => {
  await expect(list(host, named)).rejects.toThrow(`set registries.noReferrersApi: ${value}`)
})

test.each([200, 400, 403, 410])('a page with status %d names the setting', async (status) => {
  await expect(list('example.com', [], status)).rejects.toThrow('registries.noReferrersApi')
  expect(await list('example.com', ['example.com'], status)).toMatchObject({ descriptors: [] })
})

test('the page of an outage does not name the setting', async () => {
  await expect(list('example.com', [], 503)).rejects.toThrow(/answered 503$/)
})

test.each([200, 400, 403])(
  'a page of registry.k8s.io with status %d is an error',
  async (status) => {
    await expect(list('registry.k8s.io', undefined, status)).rejects.toThrow('noReferrersApi')
  },
)

test.each<[string, string[] | undefined, number]>([
  ['are read', undefined, 1],
  ['are not read if the config lists that host', ['registry.k8s.io'], 0],
])('the referrers of registry.k8s.io %s', async (_, noReferrersApi, count) => {
  const manifests = [{ mediaType: OCI_MANIFEST, digest: `sha256:${'2'.repeat(64)}`, size: 1 }]
  const fetch: FetchPort = async (url) => {
    if (url.includes('/referrers/'))
      return Response.json(
        { schemaVersion: 2, manifests },
        { headers: { 'content-type': OCI_INDEX } },
      )
    return url.endsWith('/v2/') ? Response.json({}) : refuse(404, 'MANIFEST_UNKNOWN')
  }
  const session = client([], { fetch, noReferrersApi }).session(never())
  const found = await session.referrers({ host: 'registry.k8s.io', repository: 'app' }, DIGEST)
  expect(found.descriptors).toHaveLength(count)
})
