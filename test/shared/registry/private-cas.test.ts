import { createServer } from 'node:https'
import { afterAll, expect, it } from 'vitest'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { createNodeFetch } from '#functions/adapters/http/fetch.ts'
import { createCaFinder, createRegistryClient, type RegistryCa } from '#shared/registry/client.ts'

const create = () => createDevCertificates({ hosts: ['127.0.0.1'] })
const [company, other] = await Promise.all([create(), create()])

/** Each serves as a registry, as a token service and as storage. The repository says what it does. */
async function serve(tls: typeof company): Promise<string> {
  const server = createServer(tls, ({ url = '', headers }, response) => {
    const [, action, port] = /^\/v2\/(login|redirect)-(\d+)\//.exec(url) ?? []
    const origin = `https://127.0.0.1:${port}`
    if (url.startsWith('/token')) response.write('{"token":"t"}')
    else if (action === 'redirect') response.writeHead(307, { location: `${origin}/stored` })
    else if (action === 'login' && headers.authorization === undefined)
      response.writeHead(401, { 'www-authenticate': `Bearer realm="${origin}/token"` })
    else response.write('{"layers":[]}')
    response.end()
  })
  afterAll(() => closeServer(server))
  return `127.0.0.1:${await listenLocally(server)}`
}

const [harbor, neighbour, foreign] = [
  await serve(company),
  await serve(company),
  await serve(other),
]
const via = (action: string, host: string) => `${action}-${host.split(':')[1]}`
const HARBOR = { host: harbor, ca: company.ca }
const FOREIGN = { host: foreign, ca: other.ca }

/** All rows share its connections, so those that were opened under a CA must not serve the others. */
const fetch = createNodeFetch({ env: {} })

it.each<[string, RegistryCa[], string, string, boolean]>([
  ['its registry', [HARBOR], harbor, 'app', true],
  ['its token service', [HARBOR], harbor, via('login', neighbour), true],
  ['its storage', [HARBOR], harbor, via('redirect', neighbour), true],
  ['storage with a CA of its own', [HARBOR, FOREIGN], harbor, via('redirect', foreign), true],
  ['a registry without an entry', [], harbor, 'app', false],
  ['a registry whose entry has another CA', [{ ...HARBOR, ca: other.ca }], harbor, 'app', false],
  ['another registry under the same CA', [HARBOR], neighbour, 'app', false],
  ["another registry's token service", [HARBOR, FOREIGN], foreign, via('login', neighbour), false],
  ["another registry's storage", [HARBOR, FOREIGN], foreign, via('redirect', neighbour), false],
])('a private CA and %s', async (_, privateCas, host, repository, isTrusted) => {
  const allowedHosts = [harbor, neighbour, foreign]
  const credentials = async () => undefined
  const options = { fetch, now: Date.now, credentials, allowedHosts, privateCas }
  const asking = createRegistryClient({ ...options, callTimeoutMs: 20_000 })
    .session(new AbortController().signal)
    .manifest({ host, repository }, '1')
  if (isTrusted) return expect(asking).resolves.toMatchObject({ json: { layers: [] } })
  const message = expect.stringMatching(/connection failed \(.*(CERT|SIGNATURE)/)
  await expect(asking).rejects.toMatchObject({ code: 'REGISTRY_UNREACHABLE', message })
})

it.each([
  ['harbor.test:443', 'harbor.test', 'pem'],
  ['docker.io', 'registry-1.docker.io', 'pem'],
  ['harbor.test', 'harbor.test:8443', undefined],
  ['harbor.test', 'eu.harbor.test', undefined],
])('the entry %s gives %s the CA %s', (host, called, ca) => {
  expect(createCaFinder([{ host, ca: 'pem' }])(new URL(`https://${called}`), called)).toBe(ca)
})
