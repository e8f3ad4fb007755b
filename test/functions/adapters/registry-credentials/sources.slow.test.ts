import { describe, expect, test } from 'vitest'
import { REFUSAL_TTL_MS } from '#functions/adapters/login/cache.ts'
import { hideAwsCredentials } from '#test/fakes/aws-machine.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { NETWORK_SAYS } from '#test/sentences/network.ts'
import { base64, ECR, REGISTRIES, secretsOf } from './logins-setup.ts'
import {
  ALL,
  AMAZON,
  AWS,
  AZURE,
  ENV,
  GITHUB,
  GITHUB_TOKEN,
  GOOGLE_ENTRY,
  type Internet,
  pull,
  startInternet,
} from './setup.ts'

describe('credentials of a docker config', () => {
  const login = { username: 'deploy', password: 'glpat-s3cr3t' }
  const entry = { credentials: [{ dockerConfigEnv: 'DOCKER' }] }
  const envFor = (key: string) => ({ ...ENV, DOCKER: JSON.stringify({ auths: { [key]: login } }) })

  /** A registry whose challenge names a token service at another host. */
  async function split(host: string, tokenHost: string) {
    const internet = await startInternet()
    const auth = { kind: 'bearer', ...login, realm: `https://${tokenHost}/token` } as const
    internet.alias(tokenHost, await internet.registry(host, auth))
    return internet
  }

  testVariants(
    [
      ['registry.shop.example', 'registry.shop.example', 'gitlab.shop.example'],
      ['registry.digitalocean.com', 'registry.digitalocean.com', 'api.digitalocean.com'],
      ['https://index.docker.io/v1/', 'registry.hub.docker.com', 'auth.docker.io'],
      ['registry.hub.docker.com', 'registry.hub.docker.com', 'auth.docker.io'],
    ],
    oneIn(2),
  )('for %s gets into %s through %s', async (key, host, tokenHost) => {
    const internet = await split(host, tokenHost)
    expect(await pull(internet.client(entry, { env: envFor(key) }), host)).toBe('ok')
  })

  test.each(['gitlab.shop.example', 'docker.shop.example'])(
    'for %s is not called up by the challenge of its sibling',
    async (key) => {
      const internet = await split('registry.shop.example', key)
      const told = await pull(internet.client(entry, { env: envFor(key) }), 'registry.shop.example')
      expect(told).toMatch(/^REGISTRY_UNAUTHORIZED: token service/)
      expect(internet.sent.filter(({ carried }) => carried.includes('Basic '))).toEqual([])
    },
  )
})

describe('ECR Public', () => {
  const host = 'public.ecr.aws'
  const denied = { status: 400, body: '{"__type":"AccessDeniedException"}' }

  test.each([
    { name: 'the role lacks the rights', error: denied, reason: 'AccessDeniedException' },
    { name: 'its API fails', error: { status: 503 }, reason: 'answered 503' },
    { name: 'there are no AWS credentials', env: { SEAL: ENV.SEAL }, reason: 'no AWS credentials' },
  ])('is read anonymously when $name, which is logged once', async ({ error, env, reason }) => {
    const internet = await startInternet()
    hideAwsCredentials()
    await internet.registry(host, { kind: 'bearer', username: 'AWS', anonymousPull: true })
    if (error) internet.clouds.failures.add({ kind: 'status', ...error })
    const lines: object[] = []
    const platform = { log: (line: object) => lines.push(line) }
    const client = internet.client({ credentials: [AMAZON] }, { env: env ?? ENV, platform })
    const names = { secrets: [], providers: ['amazon' as const] }
    expect([await pull(client, host), await pull(client, host, { names })]).toEqual(['ok', 'ok'])
    expect(lines).toEqual([
      { level: 'warn', event: 'anonymous', host, reason: expect.stringContaining(reason) },
    ])
  })

  test('is asked with credentials again once the rights are granted', async () => {
    const internet = await startInternet()
    const password = internet.clouds.logins.ecr
    await internet.registry(host, { kind: 'bearer', username: 'AWS', password })
    internet.clouds.failures.add({ kind: 'status', ...denied }, { times: 1 })
    const client = internet.client({ credentials: [AMAZON] })
    expect(await pull(client, host)).toMatch(/^REGISTRY_UNAUTHORIZED: token service/)
    internet.clock.now += REFUSAL_TTL_MS
    expect(await pull(client, host)).toBe('ok')
  })
})

describe('which credentials a registry gets', () => {
  const fixed = { host: 'gcr.io', usernameEnv: 'NAME', passwordEnv: 'PASSWORD' }
  const env = {
    ...ENV,
    NAME: 'me',
    PASSWORD: 'mine',
    DOCKER: JSON.stringify({ auths: { 'gcr.io/app': { username: 'docker', password: 'd' } } }),
    TEAM: JSON.stringify({
      auths: {
        'gcr.io': { username: 'team', password: 't' },
        'ghcr.io': { username: 'team', password: 't' },
      },
    }),
    OTHER: JSON.stringify({ 'gcr.io/app': { username: 'other', password: 'o' } }),
    BROKEN: '{"auths": s3cr3t',
  }
  const secrets = [
    { name: 'team', dockerConfigEnv: 'TEAM' },
    { name: 'kyverno/other', dockerConfigEnv: 'OTHER' },
    { name: 'broken', dockerConfigEnv: 'BROKEN' },
  ]
  const registries = {
    credentials: [GOOGLE_ENTRY, fixed, { dockerConfigEnv: 'DOCKER' }, GITHUB],
    secrets,
  }

  /** User and password that a registry was sent, or what else came of it. */
  async function loginFor(
    host: string,
    names?: { secrets?: string[]; providers?: ('default' | 'google' | 'github' | 'amazon')[] },
    config: object = registries,
  ): Promise<string> {
    const internet = await startInternet()
    const registry = await internet.registry(host, { kind: 'basic', username: 'x', password: 'x' })
    const client = internet.client(config, { env })
    const set = { secrets: names?.secrets ?? [], providers: names?.providers ?? [] }
    const told = await pull(client, host, names === undefined ? {} : { names: set })
    if (told.startsWith('CONFIG_INVALID')) return told.replace(/ .*/, '')
    const [, login] = registry.requests.at(-1)?.headers.authorization?.split(' ') ?? []
    const text = login === undefined ? 'none' : Buffer.from(login, 'base64').toString()
    return text.replace(internet.clouds.logins.google, 'GOOGLE').replace(GITHUB_TOKEN, 'GITHUB')
  }

  test.each([
    { name: 'the docker config with the longest path', names: undefined, expected: 'docker:d' },
    {
      name: 'the config without providers, by default',
      names: { providers: ['default' as const] },
      expected: 'docker:d',
    },
    {
      name: 'the provider alone when a policy names it',
      names: { providers: ['google' as const] },
      expected: 'oauth2accesstoken:GOOGLE',
    },
    { name: 'the Secret alone', names: { secrets: ['team'] }, expected: 'team:t' },
    {
      name: 'the better match of two Secrets',
      names: { secrets: ['team', 'kyverno/other'] },
      expected: 'other:o',
    },
    {
      name: 'the Secret before the provider',
      names: { secrets: ['team'], providers: ['google' as const] },
      expected: 'team:t',
    },
    {
      name: 'the first provider that has one',
      names: { providers: ['github' as const, 'google' as const] },
      expected: 'oauth2accesstoken:GOOGLE',
    },
    {
      name: 'none, when no name has one for it',
      names: { providers: ['github' as const] },
      expected: 'none',
    },
    {
      name: 'none, when the names are none: never that of the registries',
      names: {},
      expected: 'none',
    },
  ])('$name', async ({ names, expected }) => {
    expect(await loginFor('gcr.io', names)).toBe(expected)
  })

  test('the provider where nothing else is for it', async () => {
    expect(await loginFor('eu.gcr.io')).toBe('oauth2accesstoken:GOOGLE')
    expect(await loginFor('ghcr.io')).toBe('countersign:GITHUB')
    expect(await loginFor('quay.example')).toBe('none')
  })

  test.each([
    { name: 'a Secret the config does not have', names: { secrets: ['team', 'nobody'] } },
    { name: 'a Secret of another namespace', names: { secrets: ['other'] } },
    { name: 'a Secret that cannot be read', names: { secrets: ['team', 'broken'] } },
    {
      name: 'a provider the config does not have',
      names: { secrets: ['team'], providers: ['amazon' as const] },
    },
  ])(
    'the result is inconclusive with $name, also when another name would do',
    async ({ names }) => {
      expect(await loginFor('gcr.io', names)).toBe('CONFIG_INVALID:')
    },
  )

  test('of two entries of one provider that which names the registry', async () => {
    const credentials = [
      GOOGLE_ENTRY,
      { ...GOOGLE_ENTRY, serviceAccountKeyEnv: 'NAME', hosts: ['gcr.io'] },
    ]
    expect(await loginFor('gcr.io', undefined, { credentials })).toBe('CONFIG_INVALID:')
    expect(await loginFor('eu.gcr.io', undefined, { credentials })).toBe('oauth2accesstoken:GOOGLE')
  })

  test('none of a provider that names other registries', async () => {
    const credentials = [{ ...GOOGLE_ENTRY, hosts: ['eu.gcr.io'] }]
    expect(await loginFor('gcr.io', undefined, { credentials })).toBe('none')
  })
})

describe('a secret', () => {
  /** Where each may go; a registry's own refresh token goes to its token service. */
  function allowed(secret: string, { clouds: { logins } }: Internet): RegExp {
    switch (secret) {
      case AWS.sessionToken:
        return /^(?:api\.)?ecr(?:-fips|-public)?\.[a-z0-9-]+\.(?:amazonaws\.com(?:\.cn)?|api\.aws)\/$/
      case AZURE.clientSecret:
        return /^login\.microsoftonline\.com\//
      case logins.azure:
        return /^shop(\.westeurope\.geo)?\.azurecr\.io\/oauth2\/exchange$/
      case logins.acr:
        return /^shop(\.westeurope\.geo)?\.azurecr\.io\/token$/
      case base64(`AWS:${logins.ecr}`):
        return /^((public\.ecr\.aws|ecr-public\.aws\.com)\/token$|\d{12}\.dkr[.-]ecr)/
      case base64(`oauth2accesstoken:${logins.google}`):
        return /^([a-z0-9-]+-docker\.pkg\.dev|docker\.[a-z0-9-]+\.rep\.pkg\.dev|([a-z]+\.)?gcr\.io)\/token$/
      case base64(`countersign:${GITHUB_TOKEN}`):
        return /^ghcr\.io\/token$/
      default:
        return /^$/
    }
  }

  test('goes where it belongs and nowhere else, with every provider in use', async () => {
    const internet = await startInternet()
    const client = internet.client({ credentials: ALL })
    for (const { host, auth } of REGISTRIES) {
      await internet.registry(host, auth(internet.clouds.logins))
      expect(await pull(client, host)).toBe('ok')
    }
    const secrets = secretsOf(internet)
    for (const secret of secrets) {
      const where = internet.sent.filter(({ carried }) => carried.includes(secret))
      const wrong = where.filter(({ to }) => !allowed(secret, internet).test(to))
      expect({ secret, wrong: wrong.map(({ to }) => to) }).toEqual({ secret, wrong: [] })
    }
    // Those that are sent at all; keys that only sign are not.
    expect(secrets.filter((s) => internet.sent.some(({ carried }) => carried.includes(s)))).toEqual(
      secrets.filter((s) => allowed(s, internet).source !== '^$'),
    )
  })

  test.each([
    '111122223333.dkr.ecr.eu-central-1.amazonaws.com.evil.example',
    '111122223333.dkr.ecr.eu-central-1.amazonaws.example',
    '111122223333.dkr.ecr.eu-central-1.evil.amazonaws.com',
    '111122223333.dkr.ecr.evil.amazonaws.com',
    '111122223333.dkr.ecr.eu-central-1.amazonaws.com.cn',
    '111122223333.dkr.ecr.cn-north-1.amazonaws.com',
    '11112222333.dkr.ecr.eu-central-1.amazonaws.com',
    '1111222233334.dkr.ecr.eu-central-1.amazonaws.com',
    'x.111122223333.dkr.ecr.eu-central-1.amazonaws.com',
    '111122223333.dkr-ecr.eu-central-1.amazonaws.com',
    '111122223333-dkr.ecr.eu-central-1.amazonaws.com',
    `${ECR}:444`,
    'public.ecr.aws.evil.example',
    'xpublic.ecr.aws',
    'gcr.io.evil.example',
    'evilgcr.io',
    'a.b.gcr.io',
    'gcr.io:5000',
    'docker.pkg.dev',
    'evil-docker.pkg.dev.example',
    'x.europe-docker.pkg.dev',
    'europe-npm.pkg.dev',
    'npm.europe-west3.rep.pkg.dev',
    'docker.a.b.rep.pkg.dev',
    'shop.azurecr.io.evil.example',
    'evilazurecr.io',
    'a.shop.azurecr.io',
    'shop.geo.azurecr.io',
    'a.shop.westeurope.geo.azurecr.io',
    'shop.azurecr.cn',
    'shop.azurecr.us',
    'azurecr.io',
    'ghcr.io.evil.example',
    'x.ghcr.io',
    'evilghcr.io',
    'ghcr.io:8443',
  ])('stays here for %s', async (host) => {
    const internet = await startInternet()
    await internet.registry(host, { kind: 'basic', username: 'x', password: 'x' })
    const told = await pull(internet.client({ credentials: ALL }), host)
    expect(told).toMatch(
      new RegExp(`^REGISTRY_UNAUTHORIZED: .*${NETWORK_SAYS.needsLogin}, and none is configured$`),
    )
    expect(internet.sent.map(({ to }) => to)).toEqual([`${host}/v2/app/manifests/v1`])
  })

  test.each(['gcr.io.', 'user@gcr.io', 'user:pass@ghcr.io', 'gcr.io/evil', 'gcr.io#', 'gcr.io?'])(
    'stays here for %j, which is no host',
    async (host) => {
      const internet = await startInternet()
      const told = await pull(internet.client({ credentials: ALL }), host)
      expect(told).toMatch(/^REGISTRY_FORBIDDEN_ADDRESS: /)
      expect(internet.sent).toEqual([])
    },
  )

  test('is found for a host in capitals, and sent to the same place', async () => {
    const internet = await startInternet()
    const login = { username: 'countersign', password: GITHUB_TOKEN }
    await internet.registry('ghcr.io', { kind: 'bearer', ...login })
    expect(await pull(internet.client({ credentials: ALL }), 'GHCR.IO')).toBe('ok')
    expect(new Set(internet.sent.map(({ to }) => to.split('/')[0]))).toEqual(new Set(['ghcr.io']))
  })

  const hosts = REGISTRIES.map(({ host }) => host)

  test.each(hosts)('of %s is not sent to a token service elsewhere', async (host) => {
    const internet = await startInternet()
    const evil = await internet.registry('evil.example')
    const registry = await internet.registry(host)
    for (const realm of [
      'https://evil.example/token',
      `https://${host}.evil.example/token`,
      `https://${host}@evil.example/token`,
      `https://${host}:8443/token`,
      `http://${host}/token`,
      `https://evil.example/?${host}`,
      'https://169.254.169.254/token',
    ]) {
      registry.failures.clear()
      const headers = { 'www-authenticate': `Bearer realm="${realm}",service="s"` }
      registry.failures.add({ kind: 'status', status: 401, headers }, { on: /\/v2\// })
      const told = await pull(internet.client({ credentials: ALL }), host)
      expect(`${realm} ${told}`).toMatch(/ REGISTRY_(UNAUTHORIZED|FORBIDDEN_ADDRESS): /)
    }
    expect(evil.requests).toEqual([])
  })

  test.each(hosts)('of %s does not go along with a redirect', async (host) => {
    const internet = await startInternet()
    const evil = await internet.registry('evil.example')
    const registry = await internet.registry(
      host,
      REGISTRIES.find((each) => each.host === host)?.auth(internet.clouds.logins),
    )
    const to = 'https://evil.example/v2/app/manifests/v1'
    const client = internet.client({ credentials: ALL })
    expect(await pull(client, host)).toBe('ok')
    registry.failures.add({ kind: 'redirect', to }, { on: /\/v2\// })
    expect(await pull(client, host)).toBe('ok')
    registry.failures.clear()
    registry.revokeTokens()
    registry.failures.add({ kind: 'redirect', to }, { on: /\/token/ })
    await pull(client, host)
    const secrets = [...secretsOf(internet), 'Bearer', 'Basic']
    for (const { headers, url, body } of evil.requests) {
      const text = JSON.stringify([headers, url, body])
      expect(secrets.filter((secret) => text.includes(secret))).toEqual([])
    }
    expect(evil.requests.length).toBeGreaterThan(0)
  })

  test('is not sent in the clear where a registry asks for another kind of login', async () => {
    const internet = await startInternet()
    const registry = await internet.registry('shop.azurecr.io')
    for (const challenge of ['Basic realm="x"', 'Digest realm="x"', 'Negotiate', '']) {
      registry.failures.clear()
      registry.requests.length = 0
      const headers = { 'www-authenticate': challenge }
      registry.failures.add({ kind: 'status', status: 401, headers }, { on: /\/v2\// })
      const told = await pull(internet.client({ credentials: ALL }), 'shop.azurecr.io')
      expect(told).toMatch(/^REGISTRY_UNAUTHORIZED: /)
      const logins = registry.requests.map(({ headers: sent }) => sent.authorization)
      expect(new Set(logins)).toEqual(new Set([undefined]))
    }
  })

  test('is not sent by Basic where the registry has a token service elsewhere as well', async () => {
    const internet = await startInternet()
    const registry = await internet.registry('gcr.io')
    const challenge = 'Basic realm="x", Bearer realm="https://evil.example/token"'
    const headers = { 'www-authenticate': challenge }
    registry.failures.add({ kind: 'status', status: 401, headers }, { on: /\/v2\// })
    const told = await pull(internet.client({ credentials: ALL }), 'gcr.io')
    expect(told).toMatch(
      /its token service is at evil.example, which is not trusted with its credential;/,
    )
    expect(registry.requests.map(({ headers: sent }) => sent.authorization)).toEqual([undefined])
  })
})
