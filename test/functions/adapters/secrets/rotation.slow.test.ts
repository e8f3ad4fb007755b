import { describe, expect, test } from 'vitest'
import { parseConfig } from '#cli/config/parse.ts'
import { createContextPorts } from '#functions/adapters/cluster-access.ts'
import { createLazyVault, type Platform } from '#functions/adapters/ports.ts'
import { MIN_READ_INTERVAL_MS } from '#functions/adapters/secrets/store.ts'
import { withSecrets } from '#functions/adapters/variables.ts'
import { createController } from '#functions/controller.ts'
import { createSinks } from '#functions/events/sinks.ts'
import type { Config } from '#shared/deployment/config.ts'
import { createDeployment } from '#shared/deployment/create.ts'
import type { FetchPort } from '#shared/ports.ts'
import { minimal } from '#test/cli/config/parse-setup.ts'
import { sampleRequest } from '#test/fakes/review.ts'
import { eventWith } from '#test/fakes/sink.ts'
import { describeVariants, testVariants } from '#test/runner/variants.ts'
import { AZURE, AZURE_ENTRY, ENV, pull, startInternet } from '../registry-credentials/setup.ts'
import {
  admitBetween,
  aws,
  clock,
  createPlatform,
  logged,
  REFRESH_MS,
  startInstance,
  useSecrets,
} from './rotation-setup.ts'
import { createStoredProject, sealingSecret } from './setup.ts'

useSecrets()

const never = () => new AbortController().signal

describe('the sealing secrets', () => {
  testVariants([
    ['the new one is put second', 'ax', 'ab'],
    ['the two are swapped', 'ab', 'ba'],
    ['the old one is replaced', 'ba', 'bb'],
  ])('deny no Pod while %s, whichever phase learns of it first', async (_, before, after) => {
    expect((await admitBetween(before, after)).said).toBe('admitted')
    expect((await admitBetween(after, before)).said).toBe('admitted')
  })

  test('stay in use if a short value replaces one', async () => {
    const project = await createStoredProject()
    const send = startInstance(project)
    await project.admit(send)
    aws.values.set('seal', { first: btoa('short'), second: sealingSecret('b') })
    clock.now += REFRESH_MS
    expect(await project.admit(send)).toBe('admitted')
    expect(logged).toContainEqual(expect.objectContaining({ event: 'secret-stale' }))
  })
})

describeVariants(['basic', 'bearer'] as const)('a registry with %s authentication', (kind) => {
  test('gets a rotated password within each of the reviews that it refused', async () => {
    const project = await createStoredProject(kind)
    const send = startInstance(project)
    await project.admit(send)
    project.login.password = 's3cr3t-2'
    aws.values.set('/registry/password', 's3cr3t-2')
    clock.now += REFRESH_MS - 1
    const pods = Array.from({ length: 8 }, () => project.admit(send))
    expect(await Promise.all(pods)).toEqual(Array(8).fill('admitted'))
    expect(aws.reads.filter((name) => name === '/registry/password')).toHaveLength(2)
  })

  test('that refuses the stored password causes a denial, and few reads', async () => {
    const project = await createStoredProject(kind)
    const send = startInstance(project)
    project.login.password = 's3cr3t-2'
    for (const _ of [1, 2, 3]) expect(await project.admit(send)).toMatch(/rejected the login/)
    expect(aws.reads.filter((name) => name === '/registry/password')).toHaveLength(1)
  })
})

const TOKENS = { variables: { TOKEN: { secretsManager: 'token' } } }

describe('a registry login follows a rotation', () => {
  async function start(registries: object) {
    const internet = await startInternet()
    const config = parseConfig({ ...minimal, registries, secrets: TOKENS })
    const { secrets } = withSecrets(config, createPlatform())
    const client = internet.client(registries, {
      env: ENV,
      platform: { ...(secrets && { secrets }) },
    })
    return { internet, client }
  }

  test("of a provider's secret, whose refusal is not remembered against the new one", async () => {
    const host = 'shop.azurecr.io'
    const { internet, client } = await start({
      credentials: [{ ...AZURE_ENTRY, clientSecretEnv: 'TOKEN' }],
    })
    await internet.registry(host, {
      kind: 'bearer',
      username: 'x',
      identityToken: internet.clouds.logins.acr,
    })
    aws.values.set('token', 'outdated')
    expect(await pull(client, host)).toMatch(/^REGISTRY_UNAUTHORIZED/)
    aws.values.set('token', AZURE.clientSecret)
    clock.now += MIN_READ_INTERVAL_MS
    expect(await pull(client, host)).toBe('ok')
  })

  test('of a pull secret, which is stored as an object', async () => {
    const host = 'registry.shop.example.com'
    const { internet, client } = await start({
      secrets: [{ name: 'pull', dockerConfigEnv: 'TOKEN' }],
    })
    const login = { kind: 'basic' as const, username: 'robot', password: '' }
    await internet.registry(host, login)
    for (const password of ['s3cr3t-1', 's3cr3t-2']) {
      login.password = password
      aws.values.set('token', { auths: { [host]: login } })
      clock.now += MIN_READ_INTERVAL_MS
      expect(await pull(client, host, { names: { secrets: ['pull'], providers: [] } })).toBe('ok')
    }
  })
})

const server = 'https://api.shop.test'
const login = { server, tokenEnv: 'TOKEN' }
const cluster = (more: object) => ({ clusters: [{ ...minimal.clusters[0], ...more }] })
const context = { limit: <T>(run: () => T) => run(), onRequest() {}, onBytes() {} }

testVariants<[string, object, (config: Config, platform: Platform) => () => Promise<unknown>]>([
  [
    "a cluster's API",
    cluster({ api: login }),
    (config, platform) => {
      const client = createContextPorts(config, platform).cluster?.('prod')
      return async () => client?.session({ ...context, signal: never() }).namespace('shop')
    },
  ],
  [
    'Vault',
    { kms: { vault: { address: server, tokenEnv: 'TOKEN' } } },
    (_, platform) => {
      const vault = createLazyVault(platform, { tokenEnv: 'TOKEN' })
      return () => vault.getPublicKey({ name: 'k', address: server, mount: 'transit' }, never())
    },
  ],
  [
    'an HTTP sink',
    {
      events: {
        sinks: [{ kind: 'http', url: server, headers: [{ name: 'x-key', valueEnv: 'TOKEN' }] }],
      },
    },
    (config, platform) => {
      const sinks = createSinks(config, platform)
      return () => sinks.deliver([eventWith()])
    },
  ],
  [
    'the kubernetes sink',
    { ...cluster({ events: login }), events: { sinks: [{ kind: 'kubernetes', reports: 'none' }] } },
    (config, platform) => {
      const sinks = createSinks(config, platform)
      return () =>
        sinks.deliver(
          [
            eventWith({
              cluster: 'prod',
              phase: 'validate',
              status: 'fail',
              policy: `at-${clock.now}`,
            }),
          ],
          sampleRequest(),
        )
    },
  ],
  [
    "the controller's cluster",
    cluster({ controller: { ...login, audit: true } }),
    (config, platform) => {
      const run = createDeployment(config, []).then((each) => createController(each, platform))
      return async () => (await run)('prod', never())
    },
  ],
])('%s gets a rotated token within the call that it refused', async (_, members, connect) => {
  const config = parseConfig({ ...minimal, ...members, secrets: TOKENS })
  const sent: string[] = []
  // Only the tokens matter here, so the service has nothing useful to say.
  const service: FetchPort = async (url, init) => {
    if (!url.startsWith(server)) return fetch(url, init)
    const [token = 'none'] = /s3cr3t-\d/.exec(JSON.stringify(init.headers)) ?? []
    sent.push(token)
    return Response.json({ items: [] }, { status: token === aws.values.get('token') ? 200 : 401 })
  }
  const call = connect(config, withSecrets(config, { ...createPlatform(), fetch: service }))
  for (const token of ['s3cr3t-1', 's3cr3t-2']) {
    sent.length = 0
    aws.values.set('token', token)
    clock.now += MIN_READ_INTERVAL_MS
    await call().catch(() => undefined)
    expect(sent.at(-1)).toBe(token)
  }
  expect([sent[0], aws.reads]).toEqual(['s3cr3t-1', ['token', 'token']])
})
