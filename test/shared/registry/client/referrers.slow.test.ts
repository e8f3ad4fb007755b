import { describe, expect, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { OCI_INDEX, OCI_MANIFEST, pushManifest, pushReferrer } from '#cli/emulators/publish/push.ts'
import { MAX_MANIFEST_BYTES } from '#shared/limits/registry.ts'
import { MAX_REFERRER_PAGES, MAX_REFERRERS } from '#shared/limits/signature.ts'
import type { Descriptor } from '#shared/registry/types.ts'
import { app, client, codeOf, never, paths, start, target } from '../setup.ts'

const sbom = {
  artifactType: 'application/vnd.example.sbom',
  layers: [{ mediaType: 'text/plain', bytes: Buffer.from('sbom') }],
}

describe('referrers', () => {
  test.each([
    { name: 'come from the referrers API', referrersApi: true },
    { name: 'come from the fallback tag where there is no API', referrersApi: false },
  ])('$name', async ({ referrersApi }) => {
    const registry = await start({ referrersApi })
    const image = await pushImage(target(registry), { text: 'one' })
    const pushed = await pushReferrer(target(registry), image, sbom)
    registry.requests.length = 0
    const session = client([registry]).session(never())
    expect(await session.referrers(app(registry), image.digest)).toEqual({
      descriptors: [{ ...pushed, artifactType: sbom.artifactType }],
      omitted: 0,
      ...(!referrersApi && { fromTag: [pushed.digest] }),
    })
    const hex = image.digest.replace(':', '-')
    const fallback = referrersApi ? [] : [`GET /v2/app/manifests/${hex}`]
    expect(paths(registry)).toEqual([`GET /v2/app/referrers/${image.digest}`, ...fallback])
  })

  test.each([
    { name: 'with the API', referrersApi: true },
    { name: 'without the API', referrersApi: false },
  ])('an image nobody refers to has none, $name', async ({ referrersApi }) => {
    const registry = await start({ referrersApi })
    const image = await pushImage(target(registry), { text: 'one' })
    const session = client([registry]).session(never())
    const none = { descriptors: [], omitted: 0, ...(!referrersApi && { fromTag: [] }) }
    expect(await session.referrers(app(registry), image.digest)).toEqual(none)
  })

  test.each([
    { name: '400', status: 400, code: 'no error' },
    { name: '404', status: 404, code: 'no error' },
    { name: '405', status: 405, code: 'no error' },
    { name: '406', status: 406, code: 'no error' },
    { name: '501', status: 501, code: 'no error' },
    { name: '200 with a web page', status: 200, code: 'no error' },
    { name: '401 without a challenge', status: 401, code: 'REGISTRY_UNAUTHORIZED' },
    { name: '403', status: 403, code: 'REGISTRY_UNAUTHORIZED' },
    { name: '418', status: 418, code: 'REGISTRY_UNREACHABLE' },
    { name: '429', status: 429, code: 'REGISTRY_THROTTLED' },
    { name: '500', status: 500, code: 'REGISTRY_UNREACHABLE' },
    { name: '503', status: 503, code: 'REGISTRY_UNREACHABLE' },
  ])('$name means: no such API, or that we cannot tell', async ({ status, code }) => {
    const registry = await start({ referrersApi: false })
    const image = await pushImage(target(registry), { text: 'one' })
    await pushReferrer(target(registry), image, sbom)
    const headers = { 'content-type': 'text/html' }
    registry.failures.add({ kind: 'status', status, headers, body: '<html>' }, { on: /referrers/ })
    const referrers = client([registry]).session(never()).referrers(app(registry), image.digest)
    if (code === 'no error') expect((await referrers).descriptors).toHaveLength(1)
    else expect(await codeOf(referrers)).toBe(code)
  })

  test.each([
    { name: 'an artifact type is lost', told: null, artifactType: undefined },
    {
      name: 'an artifact type is odd',
      told: 'application/vnd.oci.empty.v1+json',
      artifactType: 'application/vnd.oci.empty.v1+json',
    },
  ])('a descriptor stays in the list when $name', async ({ told, artifactType }) => {
    const registry = await start({ referrersApi: false })
    const image = await pushImage(target(registry), { text: 'one' })
    const pushed = await pushReferrer(target(registry), image, {
      ...sbom,
      fallbackArtifactType: told,
    })
    const session = client([registry]).session(never())
    const [found] = (await session.referrers(app(registry), image.digest)).descriptors
    expect(found?.digest).toBe(pushed.digest)
    expect(found?.artifactType).toBe(artifactType)
  })

  const good = { mediaType: OCI_MANIFEST, digest: `sha256:${'1'.repeat(64)}`, size: 7 }
  test.each<{ name: string; entry: unknown; kept: Descriptor[] }>([
    { name: 'a sound one is kept', entry: good, kept: [good] },
    {
      name: 'an artifact type that is no string is dropped, the descriptor kept',
      entry: { ...good, artifactType: 7 },
      kept: [good],
    },
    {
      name: 'annotations that are no strings are dropped, the others kept',
      entry: { ...good, annotations: { a: 'b', c: 7 } },
      kept: [{ ...good, annotations: { a: 'b' } }],
    },
    {
      name: 'a huge annotation is dropped',
      entry: { ...good, annotations: { a: 'b'.repeat(65_537) } },
      kept: [{ ...good, annotations: {} }],
    },
    {
      name: 'a digest of another kind leaves it out',
      entry: { ...good, digest: 'sha512:1' },
      kept: [],
    },
    {
      name: 'an upper-case digest leaves it out',
      entry: { ...good, digest: `sha256:${'A'.repeat(64)}` },
      kept: [],
    },
    { name: 'a negative size leaves it out', entry: { ...good, size: -1 }, kept: [] },
    { name: 'a size with a fraction leaves it out', entry: { ...good, size: 1.5 }, kept: [] },
    { name: 'a size in a string leaves it out', entry: { ...good, size: '7' }, kept: [] },
    { name: 'no media type leaves it out', entry: { ...good, mediaType: '' }, kept: [] },
    { name: 'a list leaves it out', entry: [], kept: [] },
    { name: 'null leaves it out', entry: null, kept: [] },
  ])('of descriptors, $name', async ({ entry, kept }) => {
    const registry = await start({ referrersApi: false })
    const subject = `sha256:${'2'.repeat(64)}`
    const other = { ...good, digest: `sha256:${'3'.repeat(64)}` }
    const index = { schemaVersion: 2, mediaType: OCI_INDEX, manifests: [entry, other] }
    await pushManifest(target(registry), index, { tag: subject.replace(':', '-') })
    const session = client([registry]).session(never())
    const { descriptors } = await session.referrers(app(registry), subject)
    expect(descriptors).toEqual([...kept, other])
  })

  test('pages are followed and a digest listed twice counts once', async () => {
    const registry = await start({ referrersPageSize: 2 })
    const image = await pushImage(target(registry), { text: 'one' })
    const pushed: string[] = []
    for (const made of ['a', 'b', 'c', 'd', 'e', 'a']) {
      const artifact = { ...sbom, annotations: { made } }
      pushed.push((await pushReferrer(target(registry), image, artifact)).digest)
    }
    registry.requests.length = 0
    const session = client([registry]).session(never())
    const { descriptors, omitted } = await session.referrers(app(registry), image.digest)
    expect(descriptors.map(({ digest }) => digest)).toEqual(pushed.slice(0, 5))
    expect(omitted).toBe(0)
    expect(registry.requests).toHaveLength(3)
  })

  const subject = `sha256:${'2'.repeat(64)}`
  const numbered = (count: number) =>
    Array.from({ length: count }, (_, n) => ({
      ...good,
      digest: `sha256:${String(n).padStart(64, '0')}`,
    }))
  /**
   * Lists referrers from a registry that responds with these bodies in turn, repeating the last.
   */
  const listedAs = async (bodies: readonly string[], link = '<?again>; rel=next') => {
    const registry = await start()
    const headers = { 'content-type': OCI_INDEX, link }
    for (const [index, body] of bodies.entries()) {
      const scope = index === bodies.length - 1 ? {} : { times: 1 }
      registry.failures.add({ kind: 'status', status: 200, headers, body }, scope)
    }
    const listed = client([registry]).session(never()).referrers(app(registry), subject)
    return { registry, listed }
  }
  const bodyOf = (manifests: readonly Descriptor[]) => JSON.stringify({ manifests })

  test.each([
    { name: 'as many as the bound under a fallback tag are all', there: MAX_REFERRERS, omitted: 0 },
    {
      name: 'of 36 more under a fallback tag 36 are left out',
      there: MAX_REFERRERS + 36,
      omitted: 36,
    },
  ])('$name', async ({ there, omitted }) => {
    const registry = await start({ referrersApi: false })
    const index = { schemaVersion: 2, mediaType: OCI_INDEX, manifests: numbered(there) }
    await pushManifest(target(registry), index, { tag: subject.replace(':', '-') })
    const session = client([registry]).session(never())
    expect(await session.referrers(app(registry), subject)).toEqual({
      descriptors: numbered(MAX_REFERRERS),
      omitted,
      fromTag: numbered(MAX_REFERRERS).map(({ digest }) => digest),
    })
  })

  test.each<{ name: string; bodies: string[]; link?: string; gives: number; omitted: number }>([
    { name: 'pages without an end', bodies: [bodyOf([])], gives: 0, omitted: 1 },
    { name: 'a page that comes again', bodies: [bodyOf(numbered(3))], gives: 3, omitted: 1 },
    {
      name: 'a page of one entry many times before another',
      bodies: [bodyOf(Array.from({ length: 200 }, () => good)), bodyOf(numbered(3))],
      gives: 4,
      omitted: 1,
    },
    {
      name: 'a full page that says there are more',
      bodies: [bodyOf(numbered(MAX_REFERRERS))],
      gives: MAX_REFERRERS,
      omitted: 1,
    },
    {
      name: 'a full page that is the last',
      bodies: [bodyOf(numbered(MAX_REFERRERS))],
      link: '',
      gives: MAX_REFERRERS,
      omitted: 0,
    },
    {
      name: 'a page that is too large after one that is not',
      bodies: [bodyOf(numbered(3)), 'x'.repeat(MAX_MANIFEST_BYTES + 1)],
      gives: 3,
      omitted: 1,
    },
    {
      name: 'a page that is too large',
      bodies: ['x'.repeat(MAX_MANIFEST_BYTES + 1)],
      gives: 0,
      omitted: 1,
    },
  ])('of $name it is known that there may be more', async ({ bodies, link, gives, omitted }) => {
    const { registry, listed } = await listedAs(bodies, link)
    const referrers = await listed
    expect(referrers.descriptors).toHaveLength(gives)
    expect(referrers.omitted).toBe(omitted)
    expect(registry.requests.length).toBeLessThanOrEqual(MAX_REFERRER_PAGES)
  })

  test.each([
    { name: 'null', body: 'null' },
    { name: 'manifests that are no list', body: '{"manifests":{}}' },
    { name: 'a list that is cut off', body: '{"manifests":[' },
    { name: 'nothing', body: '' },
  ])('a list that is $name is nobody’s who pushes, so it cannot tell', async ({ body }) => {
    const { listed } = await listedAs([body])
    expect(await codeOf(listed)).toBe('REGISTRY_UNREACHABLE')
  })

  test('a next page on another origin is not fetched', async () => {
    const registry = await start({ auth: { kind: 'bearer', registryToken: 'robot' } })
    const other = await start()
    const page = {
      kind: 'status',
      status: 200,
      headers: { 'content-type': OCI_INDEX, link: `<${other.url}/v2/app/referrers/x>; rel="next"` },
      body: '{"manifests":[]}',
    } as const
    registry.failures.add(page, { on: /referrers/ })
    const session = client([registry, other]).session(never())
    expect(await codeOf(session.referrers(app(registry), subject))).toBe('REGISTRY_UNREACHABLE')
    expect(other.requests).toEqual([])
  })

  test('an empty list may be written as null', async () => {
    const registry = await start()
    const headers = { 'content-type': OCI_INDEX }
    registry.failures.add({ kind: 'status', status: 200, headers, body: '{"manifests":null}' })
    const session = client([registry]).session(never())
    const none = { descriptors: [], omitted: 0 }
    expect(await session.referrers(app(registry), subject)).toEqual(none)
  })
})
