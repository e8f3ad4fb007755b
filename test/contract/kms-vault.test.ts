import { afterAll, beforeAll, describe, expect, test } from 'vitest'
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
    const asked = () => vault.requests.filter(({ method }) => method === 'GET').length
    const before = asked()
    await bothPhases(target(), world)
    expect(asked()).toBeGreaterThan(before)
    const after = asked()
    await bothPhases(target(), world)
    expect(asked()).toBe(after)
  })
})
