import { describe, expect, test } from 'vitest'
import { createNodeFetch } from '#functions/adapters/http/fetch.ts'
import { isPrivateAddress } from '#functions/adapters/http/private-address.ts'
import { checkNamed } from '#functions/adapters/named-registries.ts'
import type { Config } from '#shared/deployment/config.ts'
import { createAddressPolicy } from '#shared/http/address.ts'
import { withoutLimits } from '#shared/http/context.ts'
import { createGuardedFetch } from '#shared/http/fetch.ts'
import { createRegistryClient } from '#shared/registry/client.ts'
import { REGISTRY_CODES } from '#shared/registry/errors.ts'
import { configWith, deploymentOf, forbids, newKey } from '../policy-bundle/setup.ts'
import { hello, serve, textOf } from './network-node-setup.ts'

const KEY = newKey()
const REFUSED = 'resolves to a private address, and is not on the allow list'

test.each([
  [true, '0.0.0.0 10.1.2.3 100.100.100.200 127.0.0.2 169.254.1.1 172.31.0.1 192.168.0.1'],
  [true, ':: ::1 fd00::1 fe80::1 ::ffff:10.0.0.1 64:ff9b::a00:1'],
  [false, '11.0.0.1 100.128.0.1 172.32.0.1 2001:db8::1 ::ffff:11.0.0.1 64:ff9b::b00:1'],
])('it is %s that these addresses are private: %s', (isPrivate, addresses) => {
  expect(addresses.split(' ').filter((each) => isPrivateAddress(each) !== isPrivate)).toEqual([])
})

describe('a host with a private address', async () => {
  const usual = configWith({ url: 'https://policies.example.com/prod.json' }, KEY)
  const globs = ['*', '*.com/*', '*shop.dev/*', '*.shop.org/*', '{eu,us}.shop.net:*/*', 'shop.io*']
  const matchImageReferences = globs.map((glob) => ({ glob }))
  const { policies } = await deploymentOf([forbids('x', { matchImageReferences })], usual)
  const registries: Config['registries'] = {
    ...usual.registries,
    allow: ['allowed.example.com:5000'],
    credentials: [{ kind: 'basic', host: 'login.example.com', usernameEnv: 'U', passwordEnv: 'P' }],
    mirrors: [{ origin: 'quay.io', endpoints: ['mirror.example.com/quay'] }],
  }
  const naming = { config: { ...usual, registries }, policies }
  const check = (host: string, registry?: string) => () =>
    checkNamed(naming, new URL(`https://${host}`), registry)

  test.each([
    ['that is on the allow list', 'allowed.example.com:5000', undefined],
    ['that has a login', 'login.example.com', undefined],
    ['that is a mirror', 'mirror.example.com', undefined],
    ['in the domain of a glob', 'harbor.shop.org', undefined],
    ['among the alternatives of a glob', 'us.shop.net:5000', undefined],
    ["before a glob's last star", 'shop.io', undefined],
    ["that is a cloud's registry", '123456789012.dkr.ecr.eu-west-1.amazonaws.com', undefined],
    ['to which a named registry redirects', 'storage.example.com', 'harbor.shop.org'],
  ])('%s is called', (_, host, registry) => {
    expect(check(host, registry)).not.toThrow()
  })

  test.each([
    ['that only a glob for everybody matches', 'stranger.com', undefined],
    ['that only ends like a glob', 'othershop.dev', undefined],
    ['that only starts like a glob', 'shop.io.stranger.org', undefined],
    ['to which a stranger redirects', 'storage.example.com', 'stranger.com'],
  ])('%s is refused', (_, host, registry) => {
    expect(check(host, registry)).toThrow(`"${host}" ${REFUSED}`)
  })
})

test('a refused address gets no connection, and none that another call has left open', async () => {
  const { url, sockets } = await serve(hello)
  const host = `localhost:${new URL(url).port}`
  const fetch = createNodeFetch({ env: {} })
  await textOf(fetch(`http://${host}`, {}))
  const naming = { config: configWith({ url }, KEY), policies: [] }
  const asking = createRegistryClient({
    fetch,
    now: Date.now,
    credentials: async () => undefined,
    plainHttpHosts: [host],
    checkPrivate: async (...call) => checkNamed(naming, ...call),
  })
    .session(new AbortController().signal)
    .manifest({ host, repository: 'web' }, '1')
  await expect(asking).rejects.toMatchObject({ code: 'REGISTRY_FORBIDDEN_ADDRESS', host })
  expect(sockets.length).toBe(1)
})

test("a connection that a named registry's redirect has opened serves no other registry", async () => {
  const storage = await serve(hello)
  const host = `localhost:${new URL(storage.url).port}`
  const { url } = await serve((_, response) =>
    response.writeHead(307, { location: `http://${host}` }).end(),
  )
  const usual = configWith({ url }, KEY)
  const config = { ...usual, registries: { ...usual.registries, allow: ['named.example.com'] } }
  const fetch = createGuardedFetch({
    fetch: createNodeFetch({ env: {} }),
    now: Date.now,
    random: Math.random,
    codes: REGISTRY_CODES,
    addresses: createAddressPolicy('REGISTRY_FORBIDDEN_ADDRESS', {
      plainHttpHosts: [host, new URL(url).host],
    }),
    checkPrivate: async (...call) => checkNamed({ config, policies: [] }, ...call),
    callTimeoutMs: 60_000,
  })
  const context = withoutLimits(new AbortController().signal)
  const getFor = (registry: string) => fetch({ url: new URL(url), maxBytes: 5, registry }, context)
  expect((await getFor('named.example.com')).status).toBe(200)
  await expect(getFor('stranger.example.com')).rejects.toThrow(`"${host}" ${REFUSED}`)
  expect((await getFor('named.example.com')).status).toBe(200)
  expect(storage.sockets.length).toBe(1)
})
