import { describe, expect, test } from 'vitest'
import { REGISTRIES } from './logins-setup.ts'
import { pull, startInternet } from './setup.ts'

describe('a provider', () => {
  test.each(REGISTRIES)(
    'is what $name needs: without it nobody gets in',
    async ({ host, auth }) => {
      const internet = await startInternet()
      await internet.registry(host, auth(internet.clouds.logins))
      expect(await pull(internet.client({}), host)).toMatch(/^REGISTRY_UNAUTHORIZED: /)
      expect(internet.clouds.requests).toEqual([])
    },
  )
})
