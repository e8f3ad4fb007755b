import { describe, expect, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { OCI_INDEX, OCI_MANIFEST, pushBlob, pushManifest } from '#cli/emulators/publish/push.ts'
import { app, client, codeOf, never, start, target } from '../setup.ts'

describe('content that is not what was asked for', () => {
  test('other bytes for a digest are refused, whatever Docker-Content-Digest says', async () => {
    const registry = await start()
    const image = await pushImage(target(registry), { text: 'one', tag: 'v1' })
    registry.failures.add({ kind: 'wrong-bytes' })
    const session = client([registry]).session(never())
    expect(await codeOf(session.manifest(app(registry), image.digest))).toBe(
      'REGISTRY_DIGEST_MISMATCH',
    )
  })

  test('other bytes for a tag than its header claims are refused', async () => {
    const registry = await start()
    await pushImage(target(registry), { text: 'one', tag: 'v1' })
    registry.failures.add({ kind: 'wrong-bytes' })
    const session = client([registry]).session(never())
    expect(await codeOf(session.manifest(app(registry), 'v1'))).toBe('REGISTRY_DIGEST_MISMATCH')
  })

  test.each([
    { name: 'the right blob is given', change: {}, code: 'no error' },
    {
      name: 'a changed byte is refused',
      wrong: true,
      change: {},
      code: 'REGISTRY_DIGEST_MISMATCH',
    },
    {
      name: 'a blob longer than its descriptor is refused',
      change: { size: 4 },
      code: 'REGISTRY_RESPONSE_INVALID',
    },
    {
      name: 'a blob shorter than its descriptor is refused',
      change: { size: 6 },
      code: 'REGISTRY_RESPONSE_INVALID',
    },
    {
      name: 'a descriptor past the bound is refused',
      change: { size: 101 },
      code: 'REGISTRY_TOO_LARGE',
    },
    {
      name: 'a descriptor of no size is refused',
      change: { size: Number.NaN },
      code: 'REGISTRY_TOO_LARGE',
    },
    {
      name: 'a digest of another kind is refused',
      change: { digest: 'sha512:00' },
      code: 'REGISTRY_RESPONSE_INVALID',
    },
    {
      name: 'a digest that is a path is refused',
      change: { digest: 'sha256:../../x' },
      code: 'REGISTRY_RESPONSE_INVALID',
    },
    {
      name: 'a missing blob is a REGISTRY_NOT_FOUND',
      change: { digest: `sha256:${'0'.repeat(64)}` },
      code: 'REGISTRY_NOT_FOUND',
    },
  ])('of blobs: $name', async ({ change, wrong, code }) => {
    const registry = await start()
    const blob = await pushBlob(target(registry), Buffer.from('hello'))
    if (wrong) registry.failures.add({ kind: 'wrong-bytes' })
    const session = client([registry]).session(never())
    expect(await codeOf(session.blob(app(registry), { ...blob, ...change }, 100))).toBe(code)
  })

  test('a descriptor past the bound costs no request', async () => {
    const registry = await start()
    const blob = await pushBlob(target(registry), Buffer.from('hello'))
    registry.requests.length = 0
    await codeOf(client([registry]).session(never()).blob(app(registry), blob, 4))
    expect(registry.requests).toEqual([])
  })

  const manifest = { schemaVersion: 2, mediaType: OCI_MANIFEST, config: {}, layers: [] }
  test.each([
    { name: 'an OCI manifest is read', body: manifest, code: 'no error' },
    {
      name: 'one without a media type is read',
      body: { layers: [] },
      sent: OCI_MANIFEST,
      code: 'no error',
    },
    {
      name: 'parameters and case of the content type do not matter',
      body: manifest,
      sent: 'Application/vnd.OCI.image.manifest.v1+json; charset=utf-8',
      code: 'no error',
    },
    {
      name: 'a generic content type does not contradict',
      body: manifest,
      sent: 'application/octet-stream',
      code: 'no error',
    },
    {
      name: 'a Docker manifest list is read',
      body: { manifests: [] },
      sent: 'application/vnd.docker.distribution.manifest.list.v2+json',
      code: 'no error',
    },
    { name: 'a wrong content type is ignored', body: manifest, sent: OCI_INDEX, code: 'no error' },
    {
      name: 'an unknown media type is refused',
      body: { ...manifest, mediaType: 'application/vnd.docker.distribution.manifest.v1+json' },
    },
    { name: 'a media type that is no string is refused', body: { ...manifest, mediaType: 7 } },
    { name: 'a manifest that is an index too is refused', body: { ...manifest, manifests: [] } },
    {
      name: 'an index that is a manifest too is refused',
      body: { mediaType: OCI_INDEX, manifests: [], layers: [] },
    },
    { name: 'a manifest without layers is refused', body: { mediaType: OCI_MANIFEST, config: {} } },
    { name: 'an array is refused', body: [manifest] },
    { name: 'a string is refused', body: 'manifest' },
    { name: 'null is refused', body: null },
    { name: 'HTML is refused', bytes: '<html>' },
    { name: 'nothing is an error of the registry', bytes: '', code: 'REGISTRY_UNREACHABLE' },
    { name: 'cut JSON is refused', bytes: '{"layers":[' },
    { name: 'a byte order mark is refused', bytes: `\ufeff${JSON.stringify(manifest)}` },
    {
      name: 'bytes that are not UTF-8 are refused',
      bytes: Buffer.from('{"layers":[],"x":"\xff"}', 'latin1'),
    },
    {
      name: 'deep nesting is refused',
      bytes: `{"layers":${'['.repeat(100_000)}${']'.repeat(100_000)}}`,
    },
    {
      name: 'a polluting document reads as it is written',
      bytes: `{"mediaType":"${OCI_MANIFEST}","layers":[],"__proto__":{"manifests":[]}}`,
      code: 'no error',
    },
    {
      name: 'a field inherited from __proto__ is no field',
      bytes: `{"mediaType":"${OCI_MANIFEST}","__proto__":{"layers":[]}}`,
    },
  ])('of manifests: $name', async ({ body, bytes, sent, code = 'REGISTRY_RESPONSE_INVALID' }) => {
    const registry = await start()
    const content = Buffer.from(bytes ?? JSON.stringify(body))
    await pushManifest(target(registry), content, { tag: 'v1', mediaType: OCI_MANIFEST })
    if (sent !== undefined) registry.failures.add({ kind: 'media-type', mediaType: sent })
    const session = client([registry]).session(never())
    expect(await codeOf(session.manifest(app(registry), 'v1'))).toBe(code)
    expect(({} as { manifests?: unknown }).manifests).toBeUndefined()
  })

  test.each([
    { name: 'a repository that climbs', where: { repository: 'app/../other' } },
    { name: 'a repository with a query', where: { repository: 'app?x=' } },
    { name: 'an encoded climb', where: { repository: 'app/%2e%2e' } },
    { name: 'an empty segment', where: { repository: 'app//x' } },
    { name: 'a tag that is a path', tag: '../blobs/x' },
    { name: 'a tag with a query', tag: 'v1?x' },
    { name: 'another digest', tag: `sha512:${'0'.repeat(128)}` },
  ])('no request is made for $name', async ({ where, tag }) => {
    const registry = await start()
    const session = client([registry]).session(never())
    const place = { ...app(registry), ...where }
    expect(await codeOf(session.manifest(place, tag ?? 'v1'))).toBe('REGISTRY_RESPONSE_INVALID')
    expect(registry.requests).toEqual([])
  })
})
