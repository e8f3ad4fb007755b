import { createPrivateKey } from 'node:crypto'
import { once } from 'node:events'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { createServer, type RequestListener } from 'node:http'
import type { RequestOptions } from 'node:https'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { ServerLog } from '#cli/commands/serve/log.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { run } from '#cli/program.ts'
import { MAX_LOG_BACKLOG_CHARS } from '#shared/limits/server.ts'
import { hashOf, pod, review } from '#test/fakes/review.ts'
import { call, clientPki, mountSecret, recordsOf, total } from '#test/fakes/served.ts'
import { forbids, newKey, SEAL, TOKEN } from '#test/functions/policy-bundle/setup.ts'
import { SERVE_SAYS } from '#test/sentences/deploy.ts'
import { countersign, recorder } from '../harness.ts'
import { KEY, type Written, writeProject } from './bundle-project.ts'

const hosts = ['127.0.0.1']
const issued = (days: number) =>
  createDevCertificates({ hosts, now: new Date(Date.now() + days * 86_400_000) })
const [TLS, OTHER, EXPIRED, EARLY] = await Promise.all([
  issued(0),
  issued(0),
  issued(-400),
  issued(9),
])
const [CLIENT, STRANGER] = [clientPki('clients'), clientPki('strangers')]
const CLUSTER = { name: 'prod', tokens: [hashOf(TOKEN)] }
const MTLS = { clusters: [{ ...CLUSTER, mtls: { subjects: ['CN=kube-apiserver'] } }] }
const SOON = { timeout: 20_000, interval: 20 }

let folder: string
const at = (name: string) => path.join(folder, name)
const project = ({ members, ...rest }: Written = {}) =>
  writeProject(folder, { bundle: null, members: { clusters: [CLUSTER], ...members }, ...rest })
const mount = (files: object = {}) =>
  mountSecret(at('tls'), { crt: TLS.cert, key: TLS.key, ca: CLIENT.ca, ...files })
const withTls = () => ['--tls-cert', at('tls/crt'), '--tls-key', at('tls/key')]
const line = (...args: string[]) => [
  ...['serve', '--config', at('countersign.yaml'), '--listen', '127.0.0.1', '--port', '0'],
  ...['--shutdown-delay', '0', ...args],
]

beforeEach(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
  await project()
  mount()
})
afterEach(() => rm(folder, { recursive: true }))

async function start(args = withTls(), more = {}) {
  const stop = new AbortController()
  const { io, ran } = recorder({ env: { SEAL, ...more }, signal: stop.signal })
  const ended = run(line('--metrics-port', '0', ...args), io)
  const end = () => {
    stop.abort()
    return ended
  }
  onTestFinished(async () => void (await end()))
  const logged = (event: string) => recordsOf(ran.out).filter((each) => each.event === event)
  await expect.poll(() => ran.err + ran.out, SOON).toContain('"listening"')
  const { port, metricsPort } = logged('listening')[0]!
  const origin = `${args.includes('--behind-proxy') ? 'http' : 'https'}://127.0.0.1:${port}`
  return {
    end,
    logged,
    port: Number(port),
    ran,
    get: (where: string, ca = TLS.ca) => call(origin + where, { ca }),
    metrics: async () => (await call(`http://127.0.0.1:${metricsPort}/metrics`)).text,
    ask: (image: string, options: RequestOptions = {}, where = `prod/${TOKEN}/ivpol/validate`) =>
      call(`${origin}/v1/${where}`, { ca: TLS.ca, ...options }, review({ object: pod(image) })),
  }
}

async function neighbour(listener: RequestListener): Promise<string> {
  const server = createServer(listener)
  onTestFinished(() => closeServer(server))
  return `127.0.0.1:${await listenLocally(server)}`
}

test.each([
  ["'letters123'", ['GHCR_TOKEN']],
  ['"letters123"', ['GHCR_TOKEN']],
  ["letters123'", []],
])('serve warns of the login %s only if it has kept its quotes', async (GHCR_TOKEN, paths) => {
  const credentials = [{ provider: 'github', hosts: ['ghcr.io'], tokenEnv: 'GHCR_TOKEN' }]
  await project({ members: { registries: { credentials } } })
  const { logged, ran } = await start(withTls(), { GHCR_TOKEN })
  const notes = logged('note').filter(({ message }) => String(message).includes('quote'))
  expect(notes.map((each) => each.path)).toEqual(paths)
  expect(ran.out).not.toContain('letters123')
})

describe('serve does not start with', () => {
  const passphrase = {
    type: 'pkcs8',
    format: 'pem',
    cipher: 'aes-128-cbc',
    passphrase: 'x',
  } as const
  test.each<[string, object, string]>([
    ['an empty certificate', { crt: '' }, 'crt: holds no PEM certificate'],
    ['the key as its certificate', { crt: TLS.key }, 'crt: holds no PEM certificate'],
    ['half a chain', { crt: TLS.cert + TLS.ca.slice(0, 200) }, 'certificate 2 is truncated'],
    [
      'a chain upside down',
      { crt: TLS.ca + TLS.cert },
      'put the server certificate before its intermediates',
    ],
    ['the key of another', { key: OTHER.key }, 'key: does not match the first certificate'],
    ['half a key', { key: TLS.key.slice(0, 90) }, 'key: contains no complete PEM private key'],
    ['a locked key', { key: createPrivateKey(TLS.key).export(passphrase) }, 'has a passphrase'],
    ['an expired certificate', { crt: EXPIRED.cert, key: EXPIRED.key }, 'crt: expired on 20'],
    ['one of the future', { crt: EARLY.cert, key: EARLY.key }, 'crt: not valid before 20'],
    ['one without names', { crt: CLIENT.cert, key: CLIENT.key }, 'has no subjectAltName'],
    ['half a client CA', { ca: CLIENT.ca.slice(0, 200) }, 'ca: certificate 1 is truncated'],
  ])('%s', async (_, files, says) => {
    mount(files)
    const ran = await countersign(line(...withTls(), '--client-ca', at('tls/ca')), {
      env: { SEAL },
    })
    expect(ran).toEqual({ code: 2, out: '', err: expect.stringContaining(says) })
  })

  test.each([
    ['', 'give --tls-cert and --tls-key, or --behind-proxy'],
    ['--tls-cert a', 'give --tls-cert and --tls-key'],
    ['--tls-cert /nowhere --tls-key b', '--tls-cert /nowhere: no such file or folder'],
    ['--behind-proxy --client-ca a', '--behind-proxy cannot be used with'],
    ['--behind-proxy --workers 0', '--workers 0: expected a number from 1 to 256'],
    ['--behind-proxy --shutdown-delay 5s', '--shutdown-delay 5s: expected a number from 0 to 600'],
    ['--behind-proxy --metrics-host ::1', '--metrics-host needs --metrics-port'],
    ['--behind-proxy --listen ', '--listen: expected an address'],
  ])('the options "%s"', async (options, says) => {
    const ran = await countersign(line(...(options ? options.split(' ') : [])), { env: { SEAL } })
    expect(ran).toEqual({ code: 2, out: '', err: expect.stringContaining(says) })
  })

  const login = { host: 'registry.example.com', usernameEnv: 'USER', passwordEnv: 'PASSWORD' }
  test.each<[string, Written, Record<string, string>, RegExp]>([
    ['no sealing secret', {}, {}, /SEAL {2}is not set; .*openssl rand/],
    ['a short one', {}, { SEAL: 'c2hvcnQ=' }, /SEAL {2}.*32.*; generate/],
    ['one that is no base64', {}, { SEAL: 'not base64!' }, /SEAL {2}is not base64/],
    [
      'half a login',
      { members: { registries: { credentials: [login] } } },
      { SEAL, USER: 'u' },
      /PASSWORD {2}is not set/,
    ],
    ['mtls and no client CA', { members: MTLS }, { SEAL }, /clusters\[0\]\.mtls .*--client-ca/],
    [
      'a bundle in R2',
      { bundle: { url: undefined, r2: { binding: 'B', key: 'k' } } },
      { SEAL },
      /only a Worker/,
    ],
  ])('%s', async (_, written, env, says) => {
    await project(written)
    const ran = await countersign(line(...withTls()), { env })
    expect(ran).toEqual({ code: 2, out: '', err: expect.stringMatching(says) })
    expect(ran.err).toContain(SERVE_SAYS.notStarted)
    expect(ran.err).not.toContain(env.SEAL ?? SEAL)
  })

  test.each(['--port', '--metrics-port'])('%s in use', async (flag) => {
    const [, port = ''] = (await neighbour(() => undefined)).split(':')
    const args = line(...withTls(), '--metrics-port', '0', flag, port)
    const ran = await countersign(args, { env: { SEAL } })
    expect(ran).toMatchObject({
      code: 2,
      err: `countersign serve: port ${port} is in use; choose another with ${flag}\n`,
    })
    expect(ran.err).toMatch(SERVE_SAYS.portInUse(port, flag))
  })
})

describe('serve', () => {
  test.each(['TLS', 'plain HTTP'])('decides, logs and counts over %s', async (kind) => {
    const server = await start(kind === 'TLS' ? withTls() : ['--behind-proxy'])
    expect((await server.ask('example.com/web:1')).text).toContain('"allowed":true')
    expect((await server.ask('example.com/web:latest')).text).toContain('no latest')
    for (const where of [`made-up/${TOKEN}`, 'prod/made-up']) {
      expect((await server.ask('web', {}, `${where}/ivpol/validate`)).status).toBe(404)
    }
    await server.ask('web', {}, `prod/${TOKEN}/ivpol/validate/made-up`)
    expect((await server.get('/metrics')).status).toBe(404)
    const metrics = await server.metrics()
    const of = '{cluster="prod",phase="validate"'
    expect(total(metrics, `reviews_total${of},verdict="allow"`)).toBe(1)
    expect(total(metrics, `policy_results_total${of},policy="tags",status="fail"}`)).toBe(1)
    expect(total(metrics, `review_duration_seconds_bucket{le="+Inf",${of.slice(1)}}`)).toBe(3)
    expect(total(metrics, 'refused_total')).toBe(2)
    expect(metrics).not.toContain('made-up')
    expect(await server.end()).toBe(0)
    expect(server.logged('decision').map((each) => each.verdict)).toEqual(['allow', 'deny', 'deny'])
    expect(metrics + server.ran.out).not.toContain(TOKEN)
  })

  test('keeps its TLS files until the new ones are good, and then takes the client CA too', async () => {
    await project({ members: MTLS })
    const server = await start([...withTls(), '--client-ca', at('tls/ca')])
    const statuses = (ca: string) =>
      Promise.all(
        [CLIENT, STRANGER, {}].map(
          async (who) => (await server.ask('web:1', { ...who, ca })).status,
        ),
      )
    mount({ crt: OTHER.cert, ca: STRANGER.ca })
    await expect.poll(() => server.logged('tls'), SOON).toMatchObject([{ outcome: 'refused' }])
    expect(await statuses(TLS.ca)).toEqual([200, 404, 404])
    await writeFile(at('tls/key'), OTHER.key)
    await expect.poll(() => server.logged('tls').at(-1)?.outcome, SOON).toBe('swapped')
    expect(await statuses(OTHER.ca)).toEqual([404, 200, 404])
    expect(total(await server.metrics(), 'tls_reloads_total')).toBe(2)
  })

  test.each([
    { name: 'a signed bundle', signer: KEY, ready: 200, says: 'no old', sequence: 7 },
    {
      name: 'a bundle of another key',
      signer: newKey(),
      ready: 503,
      says: 'not available',
      sequence: 0,
    },
  ])(
    'fetches $name unasked, and /readyz answers $ready',
    async ({ signer, ready, says, sequence }) => {
      const host = await neighbour(async (_, response) =>
        response.end(await readFile(at('b.json'))),
      )
      const bundle = { url: `http://${host}/b.json`, onUnavailable: 'deny' }
      await project({ bundle, policies: [forbids('old')] })
      await writeFile(at('policies.pub'), signer.pem)
      await writeFile(
        at('policies.key'),
        signer.privateKey.export({ type: 'pkcs8', format: 'pem' }),
      )
      const signing = ['--key', at('policies.key'), '--out', at('b.json'), '--sequence', '7']
      expect(
        await countersign(['bundle', '--config', at('countersign.yaml'), ...signing]),
      ).toMatchObject({ code: 0 })
      await project({ bundle })
      const server = await start()
      expect((await server.get('/readyz')).status).toBe(ready)
      expect((await server.get('/livez')).status).toBe(200)
      expect((await server.ask('web:old')).text).toContain(says)
      expect(await server.metrics()).toContain(`policy_bundle_sequence ${sequence}\n`)
    },
  )

  test.each([
    { name: 'delivers the events that wait for a sink to recover', last: 200, dropped: 0 },
    { name: 'counts the events that a sink still refuses', last: 503, dropped: 2 },
  ])('at its end $name', async ({ last, dropped }) => {
    const posts: string[] = []
    const host = await neighbour(async (request, response) => {
      posts.push(Buffer.concat(await request.toArray()).toString())
      response.writeHead(posts.length === 1 ? 503 : last).end()
    })
    await project({ members: { events: { sinks: [{ kind: 'http', url: `http://${host}/` }] } } })
    const server = await start()
    await server.ask('web:1')
    await expect.poll(() => server.logged('sink'), SOON).toHaveLength(1)
    await server.ask('web:latest')
    expect(await server.end()).toBe(0)
    expect(posts.map((text) => text.trim().split('\n').length)).toEqual([1, 2])
    expect(server.logged('sink').reduce((sum, each) => sum + Number(each.dropped), 0)).toBe(dropped)
  })

  test('does not wait for a caller that never begins its handshake', async () => {
    const server = await start()
    const socket = connect(server.port, '127.0.0.1').on('error', () => undefined)
    await once(socket, 'connect')
    await server.get('/livez')
    expect(await server.end()).toBe(0)
  })
})

test('a log that nobody reads drops lines, and says how many', async () => {
  let out = ''
  let resume = () => {}
  const stalled = new Promise<void>((resolve) => {
    resume = resolve
  })
  const output = new ServerLog({
    out: (text) => {
      out += text
    },
    drained: () => stalled,
  })
  output.log({ event: 'first' })
  await setImmediate()
  output.log({ event: 'large', text: 'x'.repeat(MAX_LOG_BACKLOG_CHARS) })
  output.write('{}\n{}\n')
  resume()
  await setImmediate()
  expect(recordsOf(out).map(({ event, dropped }) => dropped ?? event)).toEqual([
    'first',
    'large',
    2,
  ])
})
