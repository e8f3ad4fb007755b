import { describe, expect, test } from 'vitest'
import { REFUSAL_TTL_MS, RENEW_BEFORE_EXPIRY_MS } from '#functions/adapters/login/cache.ts'
import { MAX_REGISTRY_TOKEN_TTL_MS } from '#shared/limits/registry.ts'
import type { FetchInit } from '#shared/ports.ts'
import { ECR, REGISTRIES, secretsOf } from './logins-setup.ts'
import {
  AMAZON,
  AZURE_ENTRY,
  ENV,
  GITHUB,
  GOOGLE_ENTRY,
  googleKey,
  type Internet,
  isLogin,
  pull,
  START,
  startInternet,
} from './setup.ts'

describe('credentials of a provider', () => {
  /** An Azure-free world with one registry of Google's. */
  async function google(internet: Internet) {
    const { logins } = internet.clouds
    const login = { username: 'oauth2accesstoken', password: logins.google }
    await internet.registry('gcr.io', { kind: 'bearer', ...login, expiresIn: 1 })
    return internet.client({ credentials: [GOOGLE_ENTRY] })
  }

  test('is got once for all that one request asks at the same time', async () => {
    const internet = await startInternet()
    const client = await google(internet)
    const session = client.session(new AbortController().signal)
    await Promise.all(
      ['app', 'b/c', 'd/e'].map((repository) =>
        session.manifest({ host: 'gcr.io', repository }, 'v1').catch(() => undefined),
      ),
    )
    expect(internet.clouds.requests).toHaveLength(1)
  })

  test('is kept until shortly before its end', async () => {
    const internet = await startInternet()
    const client = await google(internet)
    for (const [now, calls] of [
      [START, 1],
      [START + 3_599_000 - RENEW_BEFORE_EXPIRY_MS - 1, 1],
      [START + 3_599_000 - RENEW_BEFORE_EXPIRY_MS, 2],
    ] as const) {
      internet.clock.now = now
      expect(await pull(client, 'gcr.io')).toBe('ok')
      expect(internet.clouds.requests).toHaveLength(calls)
    }
  })

  test('is never kept for longer than an hour', async () => {
    const internet = await startInternet()
    const password = internet.clouds.logins.ecr
    await internet.registry(ECR, { kind: 'basic', username: 'AWS', password })
    const client = internet.client({ credentials: [AMAZON] })
    for (const [now, calls] of [
      [START, 1],
      [START + MAX_REGISTRY_TOKEN_TTL_MS - 1, 1],
      [START + MAX_REGISTRY_TOKEN_TTL_MS, 2],
    ] as const) {
      internet.clock.now = now
      expect(await pull(client, ECR)).toBe('ok')
      expect(internet.clouds.requests).toHaveLength(calls)
    }
  })

  test('that was refused is not asked for again at once, and then it is', async () => {
    const internet = await startInternet()
    const client = await google(internet)
    const stop = internet.clouds.failures.add({ kind: 'status', status: 403 })
    expect(await pull(client, 'gcr.io')).toMatch(/^REGISTRY_UNAUTHORIZED/)
    stop()
    internet.clock.now += REFUSAL_TTL_MS - 1
    expect(await pull(client, 'gcr.io')).toMatch(/^REGISTRY_UNAUTHORIZED/)
    internet.clock.now += 1
    expect(await pull(client, 'gcr.io')).toBe('ok')
    expect(internet.clouds.requests).toHaveLength(2)
  })

  test('that could not be asked for is asked for again', async () => {
    const internet = await startInternet()
    const client = await google(internet)
    const stop = internet.clouds.failures.add({ kind: 'down' })
    expect(await pull(client, 'gcr.io')).toMatch(/^REGISTRY_UNREACHABLE/)
    stop()
    expect(await pull(client, 'gcr.io')).toBe('ok')
  })

  test('ends with its request, and that of another goes on', async () => {
    const internet = await startInternet()
    const client = await google(internet)
    const stop = internet.clouds.failures.add({ kind: 'stall' })
    const first = new AbortController()
    const waiting = pull(client, 'gcr.io', { signal: first.signal })
    first.abort()
    expect(await waiting).toMatch(/^DEADLINE_EXCEEDED/)
    stop()
    expect(await pull(client, 'gcr.io')).toBe('ok')
  })
})

describe('a provider that gives no credentials', () => {
  test.each<{ name: string; error: object; code: string; tries?: number; only?: string[] }>([
    { name: 'says no', error: { status: 401 }, code: 'REGISTRY_UNAUTHORIZED' },
    { name: 'forbids', error: { status: 403 }, code: 'REGISTRY_UNAUTHORIZED' },
    { name: 'is not there', error: { status: 404 }, code: 'REGISTRY_UNAUTHORIZED' },
    {
      name: 'denies access as AWS does',
      error: { status: 400, body: '{"__type":"AccessDeniedException"}' },
      code: 'REGISTRY_UNAUTHORIZED',
    },
    { name: 'throttles', error: { status: 429 }, code: 'REGISTRY_THROTTLED', tries: 2 },
    {
      name: 'throttles as AWS does',
      error: { status: 400, body: '{"__type":"com.amazon.coral#ThrottlingException"}' },
      code: 'REGISTRY_THROTTLED',
      tries: 2,
      only: [ECR],
    },
    {
      name: 'asks to come back as OAuth does',
      error: { status: 400, body: '{"error":"temporarily_unavailable"}' },
      code: 'REGISTRY_THROTTLED',
      only: ['gcr.io', 'shop.azurecr.io'],
    },
    { name: 'fails', error: { status: 500 }, code: 'REGISTRY_UNREACHABLE', tries: 2 },
    { name: 'answers HTML', error: { status: 200, body: '<p>' }, code: 'REGISTRY_UNREACHABLE' },
    { name: 'answers a list', error: { status: 200, body: '[]' }, code: 'REGISTRY_UNREACHABLE' },
    { name: 'answers nothing', error: { status: 200, body: '{}' }, code: 'REGISTRY_UNREACHABLE' },
    {
      name: 'answers null',
      error: { status: 200, body: '{"access_token":null,"authorizationData":null}' },
      code: 'REGISTRY_UNREACHABLE',
    },
    {
      name: 'gives what cannot stand in a header',
      error: {
        status: 200,
        body: '{"access_token":"a\\r\\nb: c","authorizationData":[{"authorizationToken":"_","expiresAt":1}]}',
      },
      code: 'REGISTRY_UNREACHABLE',
    },
    {
      name: 'redirects',
      error: { kind: 'redirect', to: 'https://evil.example/' },
      code: 'REGISTRY_UNREACHABLE',
    },
    {
      name: 'cuts the connection',
      error: { kind: 'down' },
      code: 'REGISTRY_UNREACHABLE',
      tries: 2,
    },
    { name: 'never ends', error: { kind: 'endless' }, code: 'REGISTRY_UNAUTHORIZED' },
  ])('because it $name: the registry is only asked for its challenge', async (row) => {
    const { error, code, tries, only = [ECR, 'gcr.io', 'shop.azurecr.io'] } = row
    for (const { host, entry, auth } of REGISTRIES) {
      if (!only.includes(host)) continue
      const internet = await startInternet()
      const registry = await internet.registry(host, auth(internet.clouds.logins))
      internet.clouds.failures.add({ kind: 'status', ...error } as never)
      const told = await pull(internet.client({ credentials: [entry] }), host)
      expect(`${host} ${told}`).toContain(` ${code}: `)
      expect(registry.requests.filter((it, at) => at > 0 || it.headers.authorization)).toEqual([])
      expect(internet.clouds.requests).toHaveLength(tries ?? 1)
      for (const secret of secretsOf(internet)) expect(told).not.toContain(secret)
    }
  })

  test.each([
    { name: 'an AWS key of somebody else', entry: AMAZON, env: { AWS_SECRET_ACCESS_KEY: 'x' } },
    { name: 'another AWS session', entry: AMAZON, env: { AWS_SESSION_TOKEN: 'x' } },
    {
      name: 'a Google account of somebody else',
      entry: GOOGLE_ENTRY,
      env: { GOOGLE_KEY: googleKey({ client_email: 'x@y.iam.gserviceaccount.com' }) },
    },
    { name: 'another Azure secret', entry: AZURE_ENTRY, env: { AZURE_SECRET: 'x' } },
    { name: 'another Azure tenant', entry: AZURE_ENTRY, env: { AZURE_TENANT: 'x' } },
  ])('because of $name', async ({ entry, env }) => {
    const host = REGISTRIES.find((each) => each.entry === entry)?.host ?? ''
    const internet = await startInternet()
    await internet.registry(host)
    const client = internet.client({ credentials: [entry] }, { env: { ...ENV, ...env } })
    expect(await pull(client, host)).toMatch(
      /^REGISTRY_UNAUTHORIZED: .*answered 40[01] [A-Za-z_]+( \(AADSTS\d+\))?$/,
    )
  })

  test('because the clock of the function is wrong: the second try goes by that of ECR', async () => {
    const internet = await startInternet()
    const date = new Date(Date.now() + 3_600_000).toUTCString()
    const signedAt: number[] = []
    const fetch = async (url: string, { headers }: FetchInit) => {
      if (url.includes(ECR)) return new Response(null, { status: 401 })
      const text = String(headers?.['x-amz-date']).replace(/(....)(..)(..T..)(..)/, '$1-$2-$3:$4:')
      signedAt.push(Date.parse(text))
      const body = { __type: 'InvalidSignatureException' }
      return Response.json(body, { status: 400, headers: { date } })
    }
    const client = internet.client({ credentials: [AMAZON] }, { platform: { fetch } })
    expect(await pull(client, ECR)).toMatch(/answered 400 InvalidSignatureException$/)
    expect(signedAt.map((time) => time > Date.parse(date) - 300_000)).toEqual([false, true])
  })

  test.each([
    { name: 'a key that is no JSON', key: '{"private_key": "s3cr3t' },
    { name: 'a key that is a list', key: '[]' },
    { name: 'a key without a private key', key: googleKey({ private_key: undefined }) },
    { name: 'a key with a damaged private key', key: googleKey({ private_key: 's3cr3t' }) },
    {
      name: 'a key of another algorithm',
      key: googleKey({
        private_key: '-----BEGIN PRIVATE KEY-----\nczNjcjN0\n-----END PRIVATE KEY-----\n',
      }),
    },
    { name: 'a key of another universe', key: googleKey({ universe_domain: 'evil.example' }) },
    {
      name: 'federation with a token from a URL',
      key: JSON.stringify({ type: 'external_account', credential_source: { url: 's3cr3t' } }),
      says: 'has a credential_source that is neither a file nor AWS',
    },
    {
      name: "a part of a user's credentials",
      key: JSON.stringify({ type: 'authorized_user', refresh_token: 's3cr3t' }),
      says: 'has no client_id',
    },
  ])('because of $name, which it does not repeat', async ({ key, says = '' }) => {
    const internet = await startInternet()
    await internet.registry('gcr.io')
    const env = { ...ENV, GOOGLE_KEY: key }
    const told = await pull(internet.client({ credentials: [GOOGLE_ENTRY] }, { env }), 'gcr.io')
    expect(told).toMatch(/^CONFIG_INVALID: variable GOOGLE_KEY /)
    expect(told).toContain(says)
    expect(told).not.toContain('s3cr3t')
    expect(internet.sent.filter(isLogin)).toEqual([])
  })

  test.each([
    { entry: GOOGLE_ENTRY, host: 'gcr.io', variable: 'GOOGLE_KEY' },
    { entry: AZURE_ENTRY, host: 'shop.azurecr.io', variable: 'AZURE_SECRET' },
    { entry: GITHUB, host: 'ghcr.io', variable: 'GITHUB_TOKEN' },
  ])('because $variable is not set; other registries are not touched by that', async (row) => {
    const internet = await startInternet()
    await internet.registry(row.host)
    await internet.registry('registry.example')
    const env = { ...ENV, [row.variable]: '' }
    const client = internet.client({ credentials: [row.entry] }, { env })
    expect(await pull(client, row.host)).toBe(
      `CONFIG_INVALID: variable ${row.variable} is not set, but the config names it`,
    )
    expect(await pull(client, 'registry.example')).toBe('ok')
  })

  test.each(['../common', 'a/b', 'a?b', 'a@b', '', 'a b'])(
    'because the Azure tenant %j is none',
    async (tenant) => {
      const internet = await startInternet()
      await internet.registry('shop.azurecr.io')
      const env = { ...ENV, AZURE_TENANT: tenant }
      const client = internet.client({ credentials: [AZURE_ENTRY] }, { env })
      expect(await pull(client, 'shop.azurecr.io')).toMatch(/^CONFIG_INVALID: /)
      expect(internet.sent.filter(isLogin)).toEqual([])
    },
  )
})
