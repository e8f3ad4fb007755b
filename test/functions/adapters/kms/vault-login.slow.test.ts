import { expect, test } from 'vitest'
import { createVaultRenewal } from '#functions/vault-renewal.ts'
import type { Config } from '#shared/deployment/config.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { VAULT_SAYS } from '#test/sentences/logins.ts'
import { createWorld, SERVER } from './vault-login-setup.ts'

useHeldTimers()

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
