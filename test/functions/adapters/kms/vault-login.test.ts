import { expect, test } from 'vitest'
import { createLazyVault } from '#functions/adapters/ports.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { VAULT_SAYS } from '#test/sentences/logins.ts'
import { createWorld, SERVER } from './vault-login-setup.ts'

useHeldTimers()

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
