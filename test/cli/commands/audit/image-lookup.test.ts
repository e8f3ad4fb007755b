import { hash } from 'node:crypto'
import { expect, test } from 'vitest'
import { compareLayers } from '#cli/commands/audit/image/layers.ts'
import { createLookup } from '#cli/commands/audit/image/lookup.ts'
import { createTestClients } from '#cli/common/local/clients.ts'
import { OCI_CONFIG } from '#cli/signing/push.ts'
import type { FetchPort } from '#shared/ports.ts'

async function openLookup(fetch: FetchPort) {
  const options = { fetch, env: {}, plainHttp: [], offline: false, now: Date.now }
  const { live } = await createTestClients(options)
  return createLookup([], live, new AbortController().signal)
}

/** Docker Hub gives anybody a token, and refuses it for a repository that is private or does not exist. */
const dockerHub: FetchPort = async (url) => {
  if (url.startsWith('https://auth.docker.io/')) return Response.json({ token: 'anonymous' })
  const headers = { 'www-authenticate': 'Bearer realm="https://auth.docker.io/token"' }
  return Response.json({ errors: [{ code: 'UNAUTHORIZED' }] }, { status: 401, headers })
}

test.each([
  ['a local name is absent', 'app:dev', true],
  ['a repository that may be private is not known to be absent', 'acme/app:dev', false],
])('on Docker Hub, %s', async (_, image, isAbsent) => {
  const { resolve, read } = await openLookup(dockerHub)
  const answers = [await resolve(image), await read(`${image}@sha256:${'1'.repeat(64)}`)]
  expect(answers).toMatchObject([{ isAbsent }, { isAbsent }])
})

const rootfs = { diff_ids: [`sha256:${'a'.repeat(64)}`] }
const SOUGHT = { config: { Cmd: ['run'] }, rootfs }

test.each<[string, object, boolean, object?]>([
  ['a label is a copy', { config: { Cmd: ['run'], Labels: { a: 'b' } }, rootfs }, true],
  [
    'an entrypoint in lower case is no copy',
    { config: { Cmd: ['run'], entrypoint: ['sh'] }, rootfs },
    false,
  ],
  ['a config in capitals is a copy', { CONFIG: { CMD: ['run'] }, RootFS: rootfs }, true],
  ['another user is no copy', { config: { Cmd: ['run'], User: 'app' }, rootfs }, false],
  ['an empty user is a copy', { config: { Cmd: ['run'], User: '' }, rootfs }, true],
  ['a manifest in capitals is a copy', SOUGHT, true, { layers: [], Layers: [{}] }],
])('an image with the same layers and %s', async (_, other, isCopy, more = {}) => {
  const stored = new Map<string, string>()
  const lookup = await openLookup(async (url) => new Response(stored.get(url.split('/').at(-1)!)))
  function store(json: object) {
    const text = JSON.stringify(json)
    const digest = `sha256:${hash('sha256', text)}`
    stored.set(digest, text)
    return { digest, size: text.length }
  }
  async function push(json: object, members = {}) {
    const config = { mediaType: OCI_CONFIG, ...store(json) }
    const { digest } = store({ config, layers: [{}], ...members })
    const image = `registry.test/app@${digest}`
    const { layerCount } = (await lookup.read(image)).found!
    return { image, digest, config, layerCount }
  }
  const { matches } = await compareLayers([await push(SOUGHT)], [await push(other, more)], lookup)
  expect([...matches.values()]).toMatchObject([{ isCopy }])
})
