import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import { Agent, createServer as createTlsServer, get } from 'node:https'
import { type AddressInfo, connect, createServer as createTcpServer } from 'node:net'
import { inspect } from 'node:util'
import { Worker } from 'node:worker_threads'
import { afterAll, beforeEach, expect, it, onTestFinished } from 'vitest'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { createGlobalFetch } from '#cli/http/global-fetch.ts'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { createNodeFetch } from '#functions/adapters/http/fetch.ts'
import { ProxyRouter } from '#functions/adapters/http/proxy.ts'
import { createAwsKms } from '#functions/adapters/kms/aws.ts'
import { createVault } from '#functions/adapters/kms/vault/keys.ts'
import { describeNetworkCode } from '#shared/http/errors.ts'
import type { FetchInit } from '#shared/ports.ts'
import { createRegistryClient } from '#shared/registry/client.ts'
import { closedPort } from '#test/cluster/parts/ports.ts'
import { startProxy } from '#test/fakes/proxy.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { NETWORK_SAYS } from '#test/sentences/network.ts'

useHeldTimers()

const tls = await createDevCertificates({ hosts: ['app.test', '192.0.2.1', '127.0.0.1'] })
const echo: RequestListener = ({ url = '', headers }, response) => {
  const location = /^\/v2\/app\//.test(url) ? 'https://10.0.0.1/' : /^\/to\/(.+)/.exec(url)?.[1]
  if (location !== undefined) response.writeHead(302, { location })
  response.end(JSON.stringify({ url, ...headers }))
}
const servers = [createTlsServer(tls, echo), createServer(echo)]
const [secure = 0, plain = 0] = await Promise.all(servers.map((each) => listenLocally(each)))
const proxy = await startProxy({
  'app.test:443': secure,
  'other.test:443': secure,
  '192.0.2.1:443': secure,
  '192.0.2.2:443': secure,
  'app.test:80': plain,
})
afterAll(() => Promise.all([proxy.close(), ...servers.map(closeServer)]))
beforeEach(() => {
  proxy.requests.length = 0
  proxy.failure = undefined
})

const LOGIN = 'alice:s3cr%40t'
const BASIC = `Basic ${btoa('alice:s3cr@t')}`
const envOf = (address: string) => ({ HTTPS_PROXY: address, HTTP_PROXY: address })
const fetchBy = (host = proxy.host) =>
  createNodeFetch({ ca: tls.ca, env: envOf(`http://${LOGIN}@${host}`) })
const lines = () => proxy.requests.map(({ line }) => line)

async function read(fetch: ReturnType<typeof fetchBy>, url: string, init: FetchInit = {}) {
  const reader = (await fetch(url, init)).body!.getReader()
  const chunks: Uint8Array[] = []
  for (let next = await reader.read(); !next.done; next = await reader.read())
    chunks.push(next.value)
  return JSON.parse(Buffer.concat(chunks).toString())
}

/** What a message would say. No part of the error may hold the login. */
async function describeFailure(call: Promise<unknown>): Promise<string> {
  const thrown = await call.then(
    () => expect.fail('the call succeeded'),
    (error: unknown) => error,
  )
  expect(inspect(thrown, { depth: 10 })).not.toMatch(new RegExp(`alice|s3cr|${BASIC}`))
  return describeNetworkCode(thrown)
}

it('keeps a tunnel for the next call, and shows each login to its owner only', async () => {
  const fetch = fetchBy()
  for (const path of ['/a', '/b']) {
    const seen = await read(fetch, `https://app.test${path}`, { headers: { authorization: 'x' } })
    expect(seen).toMatchObject({ url: path, host: 'app.test', authorization: 'x' })
    expect(seen).not.toHaveProperty('proxy-authorization')
  }
  const headers = {
    host: 'app.test:443',
    'user-agent': 'countersign',
    'proxy-authorization': BASIC,
  }
  expect(proxy.requests).toEqual([{ line: 'CONNECT app.test:443', headers }])
})

it('hands a plain HTTP request to the proxy, without a tunnel', async () => {
  const seen = await read(fetchBy(), 'http://app.test/ocsp?a=1', { method: 'POST', body: 'x' })
  expect(seen).toMatchObject({ url: '/ocsp?a=1', host: 'app.test', 'content-length': '1' })
  expect(proxy.requests).toMatchObject([
    { line: 'POST http://app.test/ocsp?a=1', headers: { 'proxy-authorization': BASIC } },
  ])
})

it.each([`https://127.0.0.1:${secure}/`, `http://127.0.0.1:${plain}/`])(
  'calls this machine directly, without the login (%#)',
  async (url) => {
    expect(await read(fetchBy(), url)).not.toHaveProperty('proxy-authorization')
    expect(lines()).toEqual([])
  },
)

it("checks the certificate against the server's name or address, not the proxy's", async () => {
  expect(await read(fetchBy(), 'https://192.0.2.1/')).toMatchObject({ host: '192.0.2.1' })
  for (const host of ['other.test', '192.0.2.2'])
    expect(await describeFailure(fetchBy()(`https://${host}/`, {}))).toContain('ALTNAME_INVALID')
})

it("does not trust a server's CA for a proxy with TLS", async () => {
  const own = await startProxy({ 'app.test:443': secure }, tls)
  onTestFinished(own.close)
  const fetch = createNodeFetch({ ca: tls.ca, env: envOf(`https://${LOGIN}@${own.host}`) })
  expect(await describeFailure(fetch('https://app.test/', {}))).toContain(
    `proxy ${own.host} failed: SELF_SIGNED_CERT_IN_CHAIN`,
  )
})

it.each([
  ['https', 407, 'answered 407 for app.test:443; check the login in HTTPS_PROXY'],
  ['https', 403, 'answered 403 for app.test:443; let it reach that host'],
  ['https', 404, 'answered 404 for app.test:443'],
  ['https', 302, 'answered 302 for app.test:443'],
  ['http', 407, 'answered 407 for app.test:80; check the login in HTTP_PROXY'],
  ['http', 403, 'or the server behind it answered 403'],
])("over %s, the proxy's %i is a failure that names it", async (scheme, status, said) => {
  const fetch = fetchBy()
  proxy.failure = status
  const call = fetch(`${scheme}://app.test/`, {})
  expect(await describeFailure(call)).toContain(`proxy ${proxy.host} ${said}`)
  proxy.failure = undefined
  expect(await read(fetch, `${scheme}://app.test/`)).toMatchObject({ url: '/' })
})

it.each([NETWORK_SAYS.proxyWantsLogin, NETWORK_SAYS.proxyRefusesLogin])(
  'a 407 is told as %s',
  async (says) => {
    const fetch = fetchBy()
    proxy.failure = 407
    const said = await describeFailure(fetch('https://app.test/', {}))
    proxy.failure = undefined
    expect(said).toMatch(says)
  },
)

it('a proxy that is down is named with the reason', async () => {
  const fetch = createNodeFetch({ env: envOf(`http://127.0.0.1:${await closedPort()}`) })
  expect(await describeFailure(fetch('https://app.test/', {}))).toMatch(NETWORK_SAYS.proxyDown)
})

it.each([
  ['https', 'http'],
  ['http', 'http'],
  ['https', 'socks5'],
])('over %s, a proxy for %s that is down is named', async (scheme, kind) => {
  const host = `127.0.0.1:${await closedPort()}`
  const fetch = createNodeFetch({ env: envOf(`${kind}://${LOGIN}@${host}`) })
  expect(await describeFailure(fetch(`${scheme}://app.test/`, {}))).toContain(
    `proxy ${host} failed`,
  )
})

it.each(['https', 'http'])('over %s, an invalid address is no direct call', async (scheme) => {
  const call = fetchBy('proxy.test:port')(`${scheme}://app.test/`, {})
  expect(await describeFailure(call)).toContain(`_PROXY ${NETWORK_SAYS.invalidProxy}`)
})

it('closes the connection to a silent proxy when the call is given up', async () => {
  proxy.failure = 'stall'
  const [before, ending] = [new Set(proxy.tunnels), new AbortController()]
  const call = fetchBy()('https://app.test/', { signal: ending.signal })
  await expect.poll(lines).toHaveLength(1)
  ending.abort(new Error('too late'))
  await expect(call).rejects.toThrow('too late')
  await expect.poll(() => [...proxy.tunnels].filter((each) => !before.has(each))).toEqual([])
})

it('uses a tunnel whose server has answered before the request has its socket', async () => {
  const greeted = new Int32Array(new SharedArrayBuffer(4))
  const workerData = { key: tls.key, cert: tls.cert, greeted }
  const quick = new Worker(new URL('quick-proxy.ts', import.meta.url), { workerData })
  onTestFinished(async () => void (await quick.terminate()))
  const [port] = await once(quick, 'message')
  class BusyAgent extends Agent {
    override createConnection(...call: Parameters<Agent['createConnection']>) {
      const socket = super.createConnection(...call)
      expect(Atomics.wait(greeted, 0, 0, 60_000)).not.toBe('timed-out')
      return socket
    }
  }
  const router = new ProxyRouter(envOf(`http://127.0.0.1:${port}`))
  const agent = router.attach(new BusyAgent({ ca: tls.ca }))
  const [response] = await once(get('https://app.test/', { agent }), 'response')
  expect(response.resume().statusCode).toBe(200)
})

it('closes a tunnel whose server is silent when the call is given up', async () => {
  const silent = createTcpServer().listen(0, '127.0.0.1')
  onTestFinished(() => void silent.close())
  await once(silent, 'listening')
  const own = await startProxy({ 'app.test:443': (silent.address() as AddressInfo).port })
  onTestFinished(own.close)
  const ending = new AbortController()
  const call = fetchBy(own.host)('https://app.test/', { signal: ending.signal })
  const [socket] = await once(silent, 'connection')
  await once(socket, 'data')
  ending.abort(new Error('too late'))
  await expect(call).rejects.toThrow('too late')
  await once(socket, 'close')
})

it('lets a SOCKS proxy resolve the name, and logs in there', async () => {
  const heard: string[] = []
  const socks = createTcpServer(async (socket) => {
    onTestFinished(() => void socket.destroy())
    for (const reply of [
      [5, 2],
      [1, 0],
      [5, 0, 0, 1, 0, 0, 0, 0, 0, 0],
    ]) {
      heard.push(String(await once(socket, 'data')))
      socket.write(Uint8Array.from(reply))
    }
    socket.pipe(connect(secure, '127.0.0.1')).pipe(socket)
  }).listen(0, '127.0.0.1')
  onTestFinished(() => void socks.close())
  await once(socks, 'listening')
  const env = envOf(`socks5://${LOGIN}@127.0.0.1:${(socks.address() as AddressInfo).port}`)
  await read(createNodeFetch({ ca: tls.ca, env }), 'https://app.test/')
  expect(heard.join()).toMatch(/alice.s3cr@t.*app\.test/s)
})

const { signal } = new AbortController()
const getManifest = (host: string) =>
  createRegistryClient({ fetch: fetchBy(), now: Date.now, credentials: async () => undefined })
    .session(signal)
    .manifest({ host, repository: 'app' }, '1')

it.each([
  ['10.0.0.1', []],
  ['app.test', ['CONNECT app.test:443']],
])('never asks the proxy for a private host, as %s is or redirects to', async (host, asked) => {
  await expect(getManifest(host)).rejects.toMatchObject({ code: 'REGISTRY_FORBIDDEN_ADDRESS' })
  expect(lines()).toEqual(asked)
})

const credentials = { accessKeyId: 'test', secretAccessKey: 'test' }
const kmsKey = { keyId: 'alias/a', region: 'eu-west-1', endpoint: 'https://app.test' }
const vaultKey = { name: 'a', address: 'https://app.test', mount: 'transit' }

it.each<[string, () => Promise<unknown>]>([
  ['REGISTRY_UNREACHABLE', () => getManifest('app.test')],
  [
    'KMS_UNAVAILABLE',
    () =>
      createAwsKms({ credentials, fetch: fetchBy(), callTimeoutMs: 20_000 }).getPublicKey(
        kmsKey,
        signal,
      ),
  ],
  [
    'KMS_UNAVAILABLE',
    () => createVault({ fetch: fetchBy(), token: async () => 't' }).getPublicKey(vaultKey, signal),
  ],
])("a proxy's refusal is %s, and not the service's answer (%#)", async (code, call) => {
  proxy.failure = 403
  const message = expect.stringContaining(`proxy ${proxy.host} answered 403`)
  await expect(call()).rejects.toMatchObject({ code, message })
})

it("gives the commands' libraries a web response, and follows redirects without headers", async () => {
  const fetch = createGlobalFetch(envOf(proxy.host))
  const next = 'http://app.test/root.json'
  const url = `http://app.test/to/${next}`
  const seen = await (await fetch(url, { headers: { authorization: 'x' } })).json()
  expect([seen.url, seen.authorization]).toEqual(['/root.json', undefined])
  expect(lines()).toEqual([`GET ${url}`, `GET ${next}`])
  const { status, headers } = await fetch(url, { redirect: 'manual' })
  expect([status, headers.get('location')]).toEqual([302, next])
  const posted = await fetch('http://app.test/', {
    method: 'POST',
    body: new URLSearchParams('a=1'),
  })
  expect((await posted.json())['content-type']).toContain('x-www-form-urlencoded')
})
