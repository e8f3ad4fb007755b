import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { startVault, type VaultEmulator } from '#test/fakes/vault/server.ts'
import { bothPhases } from './app.ts'
import { ENV } from './deploy.ts'
import { opened, TARGETS } from './targets.ts'
import { createWorld, type World } from './world.ts'

let vault: VaultEmulator
let world: World
beforeAll(async () => {
  vault = await startVault({ token: ENV.VAULT_TOKEN })
  world = await createWorld(vault)
})
afterAll(async () => {
  await world?.close()
  await vault?.close()
})

describe.each(Object.entries(TARGETS))('%s', (_, open) => {
  const target = opened(() => open(world))

  test('verifies with a key in Vault, and asks for it once', async () => {
    const asked = () => vault.requests.filter(({ path }) => path.includes('/keys/')).length
    const before = asked()
    await bothPhases(target(), world)
    expect(asked()).toBeGreaterThan(before)
    const after = asked()
    await bothPhases(target(), world)
    expect(asked()).toBe(after)
  })
})

test.each(['Lambda on this Node, Function URL', 'Worker in workerd'])(
  '%s renews the token with a request that needs no key, and not with the next',
  async (name) => {
    const target = await TARGETS[name]!(world)
    onTestFinished(target.close)
    const before = vault.requests.length
    const renewals = () =>
      vault.requests.slice(before).filter(({ path }) => path.endsWith('/renew-self'))
    // Lambda may freeze before the renewal is sent, which then goes on with the next request.
    const ask = () => target.send('validate', '/livez', { method: 'GET' }).then(renewals)
    await expect.poll(ask).toHaveLength(1)
    expect(await ask()).toHaveLength(1)
  },
)
