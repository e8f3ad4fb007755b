import { describe, expect, test } from 'vitest'
import { parseConfig } from '#cli/config/parse.ts'
import type { Config } from '#shared/deployment/config.ts'

const CONFIG = {
  policies: 'policies',
  endpoint: 'https://admission.example.com',
  outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
  clusters: [{ name: 'prod', tokens: ['0'.repeat(64)] }],
}
const configOf = (revocation: unknown): Config => parseConfig({ ...CONFIG, revocation })

describe('revocation in the config', () => {
  test('is absent where nothing is said, which means strict', () => {
    expect(parseConfig(CONFIG)).not.toHaveProperty('revocation')
  })

  test.each(['skip', 'softfail', 'strict'])('may be %s', (mode) => {
    expect(configOf({ mode }).revocation).toEqual({ mode })
  })

  test('names the hosts that are no public ones, and needs no mode for that', () => {
    const allow = ['ca.internal', '10.0.0.1:8080']
    expect(configOf({ allow }).revocation).toEqual({ mode: 'strict', allow })
  })

  test.each([
    { name: 'another mode', revocation: { mode: 'hard' }, at: 'revocation.mode' },
    { name: 'another key', revocation: { mode: 'skip', cache: 1 }, at: 'revocation.cache' },
    { name: 'no host', revocation: { mode: 'skip', allow: [] }, at: 'revocation.allow' },
    {
      name: 'a URL for a host',
      revocation: { mode: 'skip', allow: ['http://ca.internal/'] },
      at: 'revocation.allow[0]',
    },
  ])('with $name is refused', ({ revocation, at }) => {
    expect(() => configOf(revocation)).toThrow(
      expect.objectContaining({
        code: 'CONFIG_INVALID',
        errors: [expect.objectContaining({ path: at })],
      }),
    )
  })
})
