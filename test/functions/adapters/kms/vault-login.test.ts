import { expect, test } from 'vitest'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createLazyVault } from '#functions/adapters/ports.ts'
import { createVaultRenewal } from '#functions/vault-renewal.ts'
import type { Config } from '#shared/deployment/config.ts'
import type { FetchPort } from '#shared/ports.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { VAULT_SAYS } from '#test/sentences/logins.ts'

useHeldTimers()

const SERVER = { address: 'https://vault.test', mount: 'transit', namespace: 'team' }
const KEY = { type: 'ecdsa-p256', latest_version: 1, keys: { 1: { public_key: 'pem' } } }
const ENV = { AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test', TOKEN: 'stored' }

/** A Vault with a clock. Its tokens last 900 seconds, and are named by the second of their login. */
function createWorld() {
  const world = { seconds: 0, authStatus: 200, keyStatus: 200, calls: [] as string[] }
  const fetch: FetchPort = async (url, { headers = {} }) => {
    const last = url.split('/').at(-1)
    if (last === 'k') {
      world.calls.push(`key with ${headers['x-vault-token']}`)
      return Response.json({ data: KEY }, { status: world.keyStatus })
    }
    world.calls.push(`${last} in ${headers['x-vault-namespace']}`)
    const auth = { client_token: `${world.seconds}`, lease_duration: 900 }
    const data = { ttl: 900, period: 900, renewable: true }
    return Response.json({ auth, data }, { status: world.authStatus })
  }
  const platform = { env: ENV, fetch, now: () => world.seconds * 1000 }
  return { world, platform: { ...platform, hash: nodeHash, maxBodyBytes: 0, log: () => undefined } }
}

type Step = [seconds: number, changes: { authStatus?: number; keyStatus?: number }, calls: string]

test.each<[string, Step[]]>([
  [
    'is made again before its token ends',
    [
      [599, {}, 'key with 0'],
      [600, {}, 'login in root, key with 600'],
    ],
  ],
  [
    'that fails leaves the token in use until it ends, and is not tried by every request',
    [
      [600, { authStatus: 403 }, 'login in root, key with 0'],
      [605, {}, 'key with 0'],
      [900, {}, 'login in root, KMS_REFUSED'],
      [905, {}, 'KMS_REFUSED'],
      [910, { authStatus: 200 }, 'login in root, key with 910'],
    ],
  ],
  [
    'is tried again at once after an outage',
    [
      [900, { authStatus: 503 }, 'login in root, login in root, KMS_UNAVAILABLE'],
      [900, { authStatus: 200 }, 'login in root, key with 900'],
    ],
  ],
  [
    'is not made for each request that names a forbidden key',
    [
      [1, { keyStatus: 403 }, 'key with 0, login in root, key with 1, KMS_REFUSED'],
      [2, {}, 'key with 1, KMS_REFUSED'],
    ],
  ],
  [
    'that fails after a forbidden key does not lose the token',
    [
      [1, { keyStatus: 403, authStatus: 403 }, 'key with 0, login in root, KMS_REFUSED'],
      [2, { keyStatus: 200 }, 'key with 0'],
    ],
  ],
])('a login %s', async (_, steps) => {
  const { world, platform } = createWorld()
  const aws = { role: 'a', mount: 'aws', namespace: 'root' }
  const vault = createLazyVault(platform, { ...SERVER, aws })
  for (const [seconds, changes, calls] of [
    [0, {}, 'login in root, key with 0'] as Step,
    ...steps,
  ]) {
    Object.assign(world, changes, { seconds, calls: [] })
    await vault
      .getPublicKey({ ...SERVER, name: 'k' }, new AbortController().signal)
      .catch(({ code }) => world.calls.push(code))
    expect(world.calls.join(', '), `at ${seconds}`).toBe(calls)
  }
})

test.each([
  ['after a third of its time', 200, [0, 300, 600]],
  ['soon after an outage, and then less often', 503, [0, 1, 3, 7, 15, 31, 63, 123]],
  ['seldom once Vault refuses it', 403, [0, 300]],
])('a stored token is renewed %s', async (_, authStatus, times) => {
  const { world, platform } = createWorld()
  const config = { kms: { vault: { ...SERVER, tokenEnv: 'TOKEN' } } } as Config
  const renew = createVaultRenewal(config, platform)
  const tried: number[] = []
  for (let seconds = 0; seconds <= times.at(-1)!; seconds++) {
    Object.assign(world, { seconds, authStatus, calls: [] })
    await Promise.all([renew?.(), renew?.()])
    if (world.calls[0] === 'renew-self in team') tried.push(seconds)
  }
  expect(tried).toEqual(times)
})

test.each<[string, object | undefined, RegExp | string]>([
  ['is not renewable', { renewable: false }, VAULT_SAYS.notRenewable],
  ['is not periodic', {}, VAULT_SAYS.notPeriodic],
  ['has a maximum', { period: 900, explicit_max_ttl: 9000 }, VAULT_SAYS.hasMaximum],
  ['may have expired', undefined, VAULT_SAYS.tokenExpired],
  ['may lack the default policy', undefined, VAULT_SAYS.noDefaultPolicy],
])('the log says that a stored token %s', async (_, token, says) => {
  const data = { ttl: 900, renewable: true, ...token }
  const fetch = async () => Response.json({ auth: {}, data }, { status: token ? 200 : 403 })
  const reasons: unknown[] = []
  const config = { kms: { vault: { ...SERVER, tokenEnv: 'TOKEN' } } } as Config
  const { platform } = createWorld()
  await createVaultRenewal(config, {
    ...platform,
    fetch,
    log: ({ reason }) => reasons.push(reason),
  })?.()
  expect(reasons).toEqual([expect.stringMatching(says)])
})

const withFile = (tokenFile: string) => ({ kubernetes: { role: 'a', mount: 'k8s', tokenFile } })

test.each<[string, object, RegExp | string]>([
  [
    'Vault refuses it',
    { aws: { role: 'a', mount: 'aws' } },
    `${VAULT_SAYS.loginTo('a', 'aws')}: ${VAULT_SAYS.loginRefused}`,
  ],
  ['its file is missing', withFile(`${import.meta.dirname}/absent`), VAULT_SAYS.noTokenFile],
  [
    'its file holds something else',
    withFile(`${import.meta.dirname}/contract.ts`),
    VAULT_SAYS.noToken,
  ],
])('a login says that %s', async (_, login, says) => {
  const { world, platform } = createWorld()
  world.authStatus = 403
  const vault = createLazyVault(platform, { ...SERVER, ...login })
  const key = vault.getPublicKey({ ...SERVER, name: 'k' }, new AbortController().signal)
  await expect(key).rejects.toThrow(says)
})
