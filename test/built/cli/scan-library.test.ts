import { readdirSync } from 'node:fs'
import { gzipSync } from 'node:zlib'
import { packTar } from 'modern-tar'
import { describe, expect, onTestFinished, test } from 'vitest'
import { parseLibrarySource } from '#cli/common/library/source.ts'
import {
  OCI_MANIFEST,
  type PushedLayer,
  pushBlob,
  pushLayer,
  pushManifest,
} from '#cli/emulators/publish/push.ts'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import { sha256Digest, utf8 } from '#shared/bytes.ts'
import { MAX_LIBRARY_BYTES } from '#shared/limits/scan.ts'
import { scratch } from '#test/cli/commands/simulate/scratch.ts'
import { POD } from '#test/shared/tools/apiserver/input/manifests.ts'
import { policy, yamlOf } from '#test/shared/tools/scan/scanned.ts'

const TEXT = yamlOf(policy('never', 'false'))
const DIGEST = await sha256Digest(utf8(TEXT))
const OTHER = `sha256:${'0'.repeat(64)}`
const LOGIN = { username: 'reader', password: 'test' }

const tarOf = (files: Record<string, string>) =>
  packTar(
    Object.entries(files).map(([name, body]) => ({ header: { name, size: body.length }, body })),
  )
const flux = (bytes: Uint8Array) => ({
  mediaType: 'application/vnd.cncf.flux.content.v1.tar+gzip',
  bytes: gzipSync(bytes),
})
const oras = (title: string, text = TEXT) => ({
  mediaType: 'application/vnd.oci.image.layer.v1.tar',
  bytes: utf8(text),
  annotations: { 'org.opencontainers.image.title': title },
})
const KYVERNO = {
  mediaType: 'application/vnd.cncf.kyverno.policy.layer.v1+yaml',
  bytes: utf8(TEXT),
  annotations: { 'io.kyverno.image.name': 'never' },
}
const TAR = await tarOf({
  './a/p.yaml': TEXT,
  'kustomization.yaml': 'resources: []',
  'a/._p.yaml': '\0',
})
const ESCAPING = await tarOf({ '../../p.yaml': TEXT })
const LINK = await packTar([
  { header: { name: 'p.yaml', size: 0, type: 'symlink', linkname: 'q' } },
])

async function published(layers: PushedLayer[] = [oras('p.yaml')]) {
  const registry = await startRegistry({ auth: { kind: 'basic', ...LOGIN } })
  onTestFinished(() => registry.close())
  const target = { url: registry.url, repository: 'lib', login: LOGIN }
  const manifest = {
    schemaVersion: 2,
    mediaType: OCI_MANIFEST,
    config: await pushBlob(target, utf8('{}')),
    layers: await Promise.all(layers.map((each) => pushLayer(target, each))),
  }
  const { digest } = await pushManifest(target, manifest, { tag: 'v1' })
  const auths = { [registry.host]: { auth: btoa(`${LOGIN.username}:${LOGIN.password}`) } }
  const folder = scratch({ pod: [POD], '.docker/config.json': JSON.stringify({ auths }) })
  const scan = (version = `@${digest}`) =>
    folder.run(`scan @pod --no-project -o json --library ${registry.host}/lib${version}`)
  return { ...folder, registry, digest, scan }
}

const ended = (code: number, text: string) => ({ code, said: expect.stringContaining(text) })

test.each([
  ['policies', 'path'],
  ['team/policies:v1', 'path'],
  [`team/policies@${DIGEST}`, 'path'],
  ['policies.test/base', 'path'],
  [`policies.test/base.yaml@${DIGEST}`, 'path'],
  ['../base:v1', 'path'],
  ['C:/policies/base', 'path'],
  ['registry.test/base:v1.2', 'artifact'],
  [`localhost:5000/a/base:v1@${DIGEST}`, 'artifact'],
  ['oci://registry.test/base.yaml', 'artifact'],
])('%s is taken for a %s', (text, kind) => {
  expect(parseLibrarySource(text).kind).toBe(kind)
})

describe('a library on disk', () => {
  test.each([
    ['a folder is read', '@lib', 1, 'never'],
    ['a file matches its digest', `@lib/p.yaml@${DIGEST}`, 1, 'never'],
    ['another digest is refused', `@lib/p.yaml@${OTHER}`, 2, `another digest, ${DIGEST}`],
    ['so is half a digest', '@lib/p.yaml@sha256:', 2, '64 hexadecimal'],
    ['and a digest on a folder', `@lib@${DIGEST}`, 2, 'a folder has no digest'],
    ['a typo is a missing file', '@lib/q.yaml', 2, 'no such file'],
    ['an empty file is refused', '@empty', 2, 'contains no YAML'],
    [
      'no registry is a default',
      'oci://team/lib:v1 --registry @lib',
      2,
      'must start with the host',
    ],
  ])('%s', async (_, library, code, text) => {
    const { run } = scratch({ pod: [POD], empty: '', 'lib/p.yaml': TEXT, 'lib/package.json': '{}' })
    expect(await run(`scan @pod --no-project --library ${library}`)).toMatchObject(
      ended(code, text),
    )
  })
})

describe('a library in a registry', () => {
  test.each([
    ['the files of oras are read', [oras('p.yaml'), oras('README.md', 'Hello')], 1, '/p.yaml'],
    ['a layer that is not read is named', [oras('p.yaml'), oras('a.zip')], 1, 'skipped a.zip'],
    ['the archive of flux is', [flux(TAR)], 1, '/a/p.yaml'],
    ['the layers of kyverno are', [KYVERNO], 1, '/never.yaml'],
    ['a path that leads outside is only a name', [flux(ESCAPING)], 1, '/p.yaml'],
    ['a link is refused', [flux(LINK)], 2, 'not a regular file'],
    ['so is half an archive', [flux(TAR.subarray(0, 600))], 2, 'damaged tar'],
    [
      'and one that unpacks to too much',
      [flux(new Uint8Array(MAX_LIBRARY_BYTES + 1))],
      2,
      'at most 16 MiB',
    ],
    ['and an artifact without policies', [oras('README.md')], 2, 'contains no YAML'],
  ])('%s', async (_, layers, code, text) => {
    expect(await (await published(layers)).scan()).toMatchObject(ended(code, text))
  })

  test('a tag is refused with the reference to use', async () => {
    const { scan, registry, digest } = await published()
    expect(await scan(':v1')).toMatchObject(ended(2, `oci://${registry.host}/lib:v1@${digest}`))
  })

  test.each([/manifests/, /blobs/])('other bytes under %s are refused', async (on) => {
    const { scan, registry } = await published()
    registry.failures.add({ kind: 'wrong-bytes' }, { on })
    expect(await scan()).toMatchObject(ended(2, '--library'))
  })

  test('a missing login is told', async () => {
    const { scan, write } = await published()
    write('.docker/config.json', '{"auths":{}}')
    expect(await scan()).toMatchObject(ended(2, 'docker login'))
  })

  test('the cache saves every request, unless it was changed', async () => {
    const { scan, registry, at, write } = await published()
    await scan()
    const cache = '.cache/countersign/libraries'
    for (const name of readdirSync(at(cache))) write(`${cache}/${name}`, [policy('never', 'true')])
    expect((await scan()).code).toBe(1)
    registry.requests.length = 0
    expect([(await scan()).code, registry.requests]).toEqual([1, []])
  })
})
