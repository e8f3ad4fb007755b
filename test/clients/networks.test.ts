import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { connect } from 'node:net'
import path from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest'
import { startKms } from '#cli/emulators/kms/server.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import type { FetchPort } from '#shared/ports.ts'
import { fetchAt, startRelay } from '#test/built/relay.ts'
import { closedPort, freePort } from '#test/cluster/parts/ports.ts'
import { MUST_BE_SIGNED, TOKEN } from '#test/contract/deploy.ts'
import { startLambda } from '#test/contract/runtimes/lambda.ts'
import { node24 } from '#test/contract/runtimes/node24.ts'
import { type FakeProxy, startProxy } from '#test/fakes/proxy.ts'
import { hashOf, pod, review } from '#test/fakes/review.ts'
import { NETWORK_SAYS } from '#test/sentences/network.ts'
import { DOCTOR_SAYS } from '#test/sentences/status.ts'
import { keyAttestor, policyDocument } from '#test/shared/policy/documents.ts'
import { CLI, describeSigning, hosts, newImage, passes, workspace } from './parts/signing.ts'

const REGISTRY = 'registry.example.test'
const [KMS, STS, SSO] = ['kms', 'sts', 'sso'].map((name) => `${name}.example.test`)
const KEY = 'awskms:///alias/release'
const PASSWORD = 'pr0xy-secret'
const KEYS = { AccessKeyId: 'ROLE', SecretAccessKey: 'test', Expiration: '2100-01-01T00:00:00Z' }

/** Hands out credentials as STS, as SSO and as an instance's or a container's endpoint. */
const logins = createServer(({ method, url = '' }, response) => {
  const tag = ([name, inner]: string[]) => `<${name}>${inner}</${name}>`
  const action = 'AssumeRoleWithWebIdentity'
  const members = Object.entries({ ...KEYS, SessionToken: 'test' }).map(tag)
  const result = tag([`${action}Result`, tag(['Credentials', members.join('')])])
  const sso = { accessKeyId: 'SSO', secretAccessKey: 'a', sessionToken: 'a', expiration: 4e12 }
  if (method === 'POST') response.end(tag([`${action}Response`, result]))
  else if (url.startsWith('/federation/')) response.end(JSON.stringify({ roleCredentials: sso }))
  else if (url.endsWith('/role')) response.end(JSON.stringify({ ...KEYS, Token: 'test' }))
  else response.end('role')
})

describeSigning('a network whose only way out is tinyproxy', ['tinyproxy'], () => {
  /** Stands for the internet behind tinyproxy, which so resolves no name and reaches only it. */
  let outside: FakeProxy
  let routes: Record<string, number>
  let proxy: string
  let loginsUrl: string
  let signed: string
  let unsigned: string
  const nodes = { 'this Node': process.execPath, 'Node 24': '' }

  const envOf = (address = `alice:${PASSWORD}@${proxy}`) => ({
    HTTPS_PROXY: `http://${address}`,
    HTTP_PROXY: `http://${address}`,
    NO_PROXY: '',
    NODE_OPTIONS: `--import=${new URL('./parts/loopback-only.mjs', import.meta.url)}`,
    NODE_EXTRA_CA_CERTS: path.join(workspace.folder, 'public-ca.pem'),
    AWS_ENDPOINT_URL_KMS: `https://${KMS}`,
    AWS_ENDPOINT_URL_STS: `https://${STS}`,
    AWS_ENDPOINT_URL_SSO: `https://${SSO}`,
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_REGION: 'eu-central-1',
  })
  const run = (line: string, env: object = {}) =>
    workspace.run(process.execPath, [CLI, ...line.split(' ')], { env: { ...envOf(), ...env } })
  const read = (name: string) => readFileSync(path.join(workspace.folder, name), 'utf8')
  const reached = (by = outside) => [...new Set(by.requests.map(({ line }) => line))].sort()
  const tunnels = (...names: unknown[]) => names.map((name) => `CONNECT ${name}:443`).sort()

  async function serveTls(names: string[], fetch: FetchPort, caFile: string): Promise<number> {
    const tls = await createDevCertificates({ hosts: names })
    const relay = await startRelay(fetch, tls)
    workspace.onClose(relay.close)
    workspace.write(caFile, tls.ca)
    return relay.port
  }

  beforeAll(async () => {
    nodes['Node 24'] = await node24()
    const kms = await startKms()
    workspace.onClose(kms.close)
    await kms.createKey({
      spec: 'ECC_NIST_P256',
      usage: 'SIGN_VERIFY',
      alias: 'alias/release',
    })
    loginsUrl = `http://127.0.0.1:${await listenLocally(logins)}`
    const toAws: FetchPort = (url, init) =>
      fetchAt(url.includes(KMS!) ? kms.url : loginsUrl)(url, init)
    const aws = await serveTls([KMS!, STS!, SSO!], toAws, 'public-ca.pem')
    const origin = `http://${hosts['docker-registry']}`
    const toRegistry: FetchPort = async (url, init) => {
      const { status, headers, body } = (await fetchAt(origin)(url, init)) as Response
      const renamed = [...headers].map(([name, value]) => [name, value.replace(origin, '')])
      return new Response(body, { status, headers: Object.fromEntries(renamed) })
    }
    const registry = await serveTls([REGISTRY], toRegistry, 'registry-ca.pem')
    routes = {
      [`${REGISTRY}:443`]: registry,
      ...Object.fromEntries([KMS, STS, SSO].map((name) => [`${name}:443`, aws])),
    }
    outside = await startProxy(routes)
    workspace.onClose(outside.close)

    const port = await freePort()
    proxy = `127.0.0.1:${port}`
    const settings = [
      `Port ${port}`,
      'Listen 127.0.0.1',
      'Allow 127.0.0.1',
      'Timeout 120',
      'LogLevel Error',
      `BasicAuth alice ${PASSWORD}`,
      'ConnectPort 443',
      `Upstream http ${outside.host}`,
      `Filter "${workspace.write('allowed', '\\.example\\.test$\n')}"`,
      'FilterDefaultDeny Yes',
    ]
    const args = ['-d', '-c', workspace.write('tinyproxy.conf', `${settings.join('\n')}\n`)]
    await workspace.serve('tinyproxy', args, async () => {
      const socket = connect(port, '127.0.0.1')
      await once(socket, 'connect')
      return socket.destroy().destroyed
    })

    const push = async () => (await newImage()).replace(hosts['docker-registry'], REGISTRY)
    ;[signed, unsigned] = [await push(), await push()]
    const attestors = [keyAttestor('a', { kms: KEY })]
    workspace.write('policies/a.json', policyDocument({ attestors, validations: [MUST_BE_SIGNED] }))
    workspace.write('countersign.yaml', {
      policies: 'policies',
      endpoint: 'https://admission.example.test',
      kms: { region: 'eu-central-1' },
      outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
      registries: { tls: [{ host: REGISTRY, caFile: 'registry-ca.pem' }] },
      clusters: [{ name: 'prod', tokens: [hashOf(TOKEN)] }],
    })
    const cas = ['public-ca.pem', 'registry-ca.pem'].map(read)
    const NODE_EXTRA_CA_CERTS = workspace.write('both.pem', cas.join('\n'))
    await passes(run(`sign ${signed} --key ${KEY}`, { NODE_EXTRA_CA_CERTS }))
    expect(reached()).toEqual(tunnels(KMS, REGISTRY))
    const { code, stdout, stderr } = await run('build --config countersign.yaml --out built')
    expect([code, stdout + stderr]).toEqual([0, expect.stringContaining(NETWORK_SAYS.noWorker)])
  }, 240_000)
  afterAll(() => closeServer(logins))
  beforeEach(() => {
    outside.requests.length = 0
  })

  const NO_KEYS = { AWS_ACCESS_KEY_ID: '', AWS_SECRET_ACCESS_KEY: '' }
  const verify = (env: object) =>
    run(`verify ${signed} --config countersign.yaml --key ${KEY} --insecure-ignore-tlog`, env)

  async function startValidate(env: Record<string, string>, node: string) {
    const lambda = await startLambda({
      entry: path.join(workspace.folder, 'built/lambda/validate/index.mjs'),
      frontDoor: 'http-api',
      node,
      timeoutMs: 60_000,
      env: { ...env, SEAL: Buffer.alloc(32).toString('base64') },
    })
    onTestFinished(lambda.close)
    const judge = async (image: string) => {
      const response = await fetch(`${lambda.url}/v1/prod/${TOKEN}/ivpol/validate?timeout=30s`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify(review({ object: pod(image) })),
      })
      const { allowed, status } = (await response.json()).response
      expect(`${status?.message}${lambda.lines}`).not.toContain(PASSWORD)
      return allowed ? 'allowed' : String(status.message)
    }
    return judge
  }

  test.each([
    ['this Node', {}],
    ['Node 24', {}],
    // The stand-in for Lambda's runtime calls its own API through Node's global agent.
    ['Node 24', { NODE_USE_ENV_PROXY: '1', NO_PROXY: '127.0.0.1' }],
  ] as const)('a function on %s with %j reaches STS, KMS and the registry', async (node, more) => {
    const role = {
      AWS_ROLE_ARN: 'arn:aws:iam::111122223333:role/validate',
      AWS_WEB_IDENTITY_TOKEN_FILE: workspace.write('token', 'test'),
    }
    const judge = await startValidate({ ...envOf(), ...role, ...more }, nodes[node])
    expect(await judge(signed)).toBe('allowed')
    expect(await judge(unsigned)).toContain('not signed')
    expect(await judge(signed.replace(REGISTRY, 'blocked.test'))).toContain(
      `proxy ${proxy} answered 403 for blocked.test:443`,
    )
    expect(await judge(signed.replace(REGISTRY, '10.0.0.1'))).toContain(NETWORK_SAYS.notPublic)
    expect(reached()).toEqual(tunnels(KMS, REGISTRY, STS))
  })

  test.each<[string, () => Promise<Record<string, string>>, RegExp]>([
    ['no login', async () => envOf(proxy), NETWORK_SAYS.proxyWantsLogin],
    [
      'a wrong login',
      async () => envOf(`bob:${PASSWORD}@${proxy}`),
      NETWORK_SAYS.proxyRefusesLogin,
    ],
    [
      'a proxy that is down',
      async () => envOf(`alice:${PASSWORD}@127.0.0.1:${await closedPort()}`),
      NETWORK_SAYS.proxyDown,
    ],
    [
      'an invalid address',
      async () => envOf(`a:${PASSWORD}@:x`),
      new RegExp(`HTTPS_PROXY ${NETWORK_SAYS.invalidProxy}`),
    ],
    ['NO_PROXY', async () => ({ ...envOf(), NO_PROXY: '.example.test' }), /EFIREWALL/],
  ])('with %s, a signed image is denied with the reason', async (_, env, reason) => {
    const keys = { AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test' }
    const judge = await startValidate({ ...(await env()), ...keys }, nodes['Node 24'])
    expect(await judge(signed)).toMatch(reason)
    expect(reached()).toEqual([])
  })

  test('a command logs in with AWS SSO through the proxy', async () => {
    const start = 'https://start.example.test'
    const profile = `sso_start_url = ${start}\nsso_region = eu-central-1\nsso_account_id = 1\nsso_role_name = a`
    workspace.write('sso-config', `[default]\n${profile}\n`)
    const token = { accessToken: 'test', expiresAt: KEYS.Expiration }
    workspace.write(`.aws/sso/cache/${createHash('sha1').update(start).digest('hex')}.json`, token)
    await passes(verify({ ...NO_KEYS, AWS_CONFIG_FILE: 'sso-config' }))
    expect(reached()).toEqual(tunnels(KMS, REGISTRY, SSO))
  })

  // tinyproxy has no TLS.
  test('a command uses a proxy with TLS', async () => {
    const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
    const secure = await startProxy(routes, tls)
    onTestFinished(secure.close)
    const NODE_EXTRA_CA_CERTS = workspace.write(
      'proxy-ca.pem',
      `${read('public-ca.pem')}\n${tls.ca}`,
    )
    await passes(verify({ HTTPS_PROXY: `https://${secure.host}`, NODE_EXTRA_CA_CERTS }))
    expect(reached(secure)).toEqual(tunnels(KMS, REGISTRY))
  })

  // tinyproxy would refuse these calls, because their host is not on its list.
  test.each<[string, () => object]>([
    [
      'an instance',
      () => ({ AWS_EC2_METADATA_DISABLED: '', AWS_EC2_METADATA_SERVICE_ENDPOINT: loginsUrl }),
    ],
    ['a container', () => ({ AWS_CONTAINER_CREDENTIALS_FULL_URI: `${loginsUrl}/role` })],
  ])('under NODE_USE_ENV_PROXY, the credentials of %s come directly', async (_, env) => {
    await passes(verify({ ...NO_KEYS, ...env(), NODE_USE_ENV_PROXY: '1' }))
    expect(reached()).toEqual(tunnels(KMS, REGISTRY))
  })

  test('doctor reports the proxy in the place of DNS, and its refusal', async () => {
    const line = 'doctor --config countersign.yaml --cluster prod --token-file'
    const { stdout } = await run(`${line} ${workspace.write('url-token', TOKEN)}`)
    expect(stdout).toContain(DOCTOR_SAYS.resolvedByProxy(proxy))
    expect(stdout).toMatch(/answered\s+502\s+for\s+admission\.example\.test:443/)
  })

  test('serve does not start with an invalid proxy address', async () => {
    const env = { ...envOf(`a:${PASSWORD}@:x`), SEAL: Buffer.alloc(32).toString('base64') }
    const { code, stdout, stderr } = await run(
      'serve --config countersign.yaml --behind-proxy --port 0',
      env,
    )
    expect([code, stdout + stderr]).toEqual([2, expect.stringContaining(NETWORK_SAYS.invalidProxy)])
    expect(stdout + stderr).not.toContain(PASSWORD)
  })
})
