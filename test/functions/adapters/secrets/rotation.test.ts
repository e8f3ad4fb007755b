import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { parseConfig } from '#cli/config/parse.ts'
import { createContextPorts } from '#functions/adapters/cluster-access.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createLazyVault, type Platform } from '#functions/adapters/ports.ts'
import { MIN_READ_INTERVAL_MS } from '#functions/adapters/secrets/store.ts'
import { withSecrets } from '#functions/adapters/variables.ts'
import { createApp } from '#functions/app.ts'
import { createController } from '#functions/controller.ts'
import { createSinks } from '#functions/events/sinks.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import type { Config } from '#shared/deployment/config.ts'
import { createDeployment } from '#shared/deployment/create.ts'
import type { FetchPort } from '#shared/ports.ts'
import { minimal } from '#test/cli/config/parse-setup.ts'
import { TOKEN } from '#test/contract/deploy.ts'
import { ask } from '#test/fakes/ask.ts'
import { pod, review, sampleRequest } from '#test/fakes/review.ts'
import { type SecretService, startSecrets } from '#test/fakes/secrets.ts'
import { eventWith } from '#test/fakes/sink.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { describeVariants, testVariants } from '#test/runner/variants.ts'
import { AZURE, AZURE_ENTRY, ENV, pull, startInternet } from '../registry-credentials/setup.ts'
import {
  createStoredProject,
  type Send,
  STORED,
  type StoredProject,
  sealingSecret,
} from './setup.ts'

useHeldTimers()

const REFRESH_MS = 300_000
const never = () => new AbortController().signal

let aws: SecretService
let clock: { now: number }
let logged: object[]
beforeEach(async () => {
  aws = await startSecrets()
  aws.values = new Map(Object.entries(STORED))
  clock = { now: Date.parse('2026-03-01T12:00:00Z') }
  logged = []
})
afterEach(async () => {
  await aws.close()
  expect(JSON.stringify(logged)).not.toMatch(/s3cr3t|YWFh/)
})

const createPlatform = (): Platform => ({
  env: aws.env,
  now: () => clock.now,
  log: (record) => void logged.push(record),
  hash: nodeHash,
  maxBodyBytes: 1e6,
})

function startInstance({ deployment }: StoredProject): Send {
  const app = createApp(deployment, createPlatform(), ALL_PHASES)
  const headers = { 'content-type': 'application/json' }
  return async (_, path, body) =>
    (await ask(app, `https://shop.test${path}`, { method: 'POST', headers, body })).text()
}

const between =
  (mutate: Send, validate: Send): Send =>
  (phase, ...rest) =>
    ({ mutate, validate })[phase](phase, ...rest)

test('each phase reads only what it needs, and nothing at its start', async () => {
  const project = await createStoredProject()
  const [mutate, validate] = [startInstance(project), startInstance(project)]
  const unmatched = JSON.stringify(
    review({ operation: 'DELETE', object: null, oldObject: pod('a') }),
  )
  const answer = await validate('validate', `/v1/prod/${TOKEN}/ivpol/validate`, unmatched)
  expect([JSON.parse(answer).response.allowed, aws.reads]).toEqual([true, []])
  expect(await project.admit(between(mutate, validate))).toBe('admitted')
  expect(aws.reads.toSorted()).toEqual(['/registry/password', '/registry/user', 'seal', 'seal'])
  expect(logged).not.toContainEqual(expect.objectContaining({ event: 'start' }))
})

testVariants([
  ['/registry/password', 'variable PASSWORD cannot be read from SSM parameter /registry/password'],
  ['seal', 'variable FIRST cannot be read from Secrets Manager secret seal'],
])('without %s, the Pod is denied as inconclusive', async (name, message) => {
  const project = await createStoredProject()
  aws.values.delete(name)
  expect(await project.admit(startInstance(project))).toContain(message)
  expect(logged).toContainEqual(expect.objectContaining({ verdict: 'deny', cause: 'inconclusive' }))
})

describe('the sealing secrets', () => {
  const store = (pair: string) =>
    aws.values.set('seal', { first: sealingSecret(pair[0]!), second: sealingSecret(pair[1]!) })

  /** What happens to a Pod between instances that have read these versions. */
  async function admitBetween(ofMutate: string, ofValidate: string) {
    const project = await createStoredProject()
    const instances: Send[] = []
    for (const pair of [ofMutate, ofValidate]) {
      store(pair)
      instances.push(startInstance(project))
      expect(await project.admit(instances.at(-1)!)).toBe('admitted')
    }
    const send = between(instances[0]!, instances[1]!)
    return { said: await project.admit(send), again: () => project.admit(send) }
  }

  testVariants([
    ['the new one is put second', 'ax', 'ab'],
    ['the two are swapped', 'ab', 'ba'],
    ['the old one is replaced', 'ba', 'bb'],
  ])('deny no Pod while %s, whichever phase learns of it first', async (_, before, after) => {
    expect((await admitBetween(before, after)).said).toBe('admitted')
    expect((await admitBetween(after, before)).said).toBe('admitted')
  })

  test('open no seal of a value that is gone, and agree again after a refresh', async () => {
    const { said, again } = await admitBetween('ab', 'cd')
    expect(said).toContain('policy not evaluated')
    clock.now += REFRESH_MS
    expect(await again()).toBe('admitted')
  })

  test('seal nothing with a short value', async () => {
    const project = await createStoredProject()
    aws.values.set('seal', { first: btoa('short'), second: sealingSecret('b') })
    expect(await project.admit(startInstance(project))).toContain(
      'variable FIRST cannot be read from Secrets Manager secret seal: it must be at least 32 bytes',
    )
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
