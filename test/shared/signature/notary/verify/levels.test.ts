import { describe, expect, test } from 'vitest'
import { ARTIFACT, type EnvelopeOptions } from '#test/fakes/notary.ts'
import { AFTER, NOW, type Rules, tsa, verify } from './setup.ts'

/** A source that says no. */
const REVOKING = { status: async () => ({ status: 'revoked', detail: 'it is revoked' }) }

describe('levels', () => {
  const failing = {
    authenticity: { options: {}, rules: { ca: [] }, now: NOW },
    authenticTimestamp: { options: {}, rules: {}, now: AFTER },
    expiry: {
      options: {
        signed: {
          crit: ['io.cncf.notary.signingScheme', 'io.cncf.notary.expiry'],
          'io.cncf.notary.expiry': { time: '2026-02-01T00:00:00Z' },
        },
      },
      rules: {},
      now: NOW,
    },
    revocation: {
      options: {},
      rules: { revocation: { mode: 'strict', source: REVOKING } },
      now: NOW,
    },
  } as const
  const LEVELS = {
    strict: [],
    permissive: ['authenticTimestamp', 'expiry', 'revocation'],
    audit: ['authenticity', 'authenticTimestamp', 'expiry', 'revocation'],
  }
  const rows = Object.entries(LEVELS).flatMap(([level, relaxed]) =>
    (Object.keys(failing) as (keyof typeof failing)[]).map((check) => ({
      level: level as keyof typeof LEVELS,
      check,
      relaxed: relaxed.includes(check as never),
    })),
  )
  test.each(rows)(
    '$level with a failing $check, which it relaxes: $relaxed',
    async ({ level, check, relaxed }) => {
      const { options, rules, now } = failing[check]
      const found = await verify(
        options as Partial<EnvelopeOptions>,
        { ...rules, level } as Rules,
        now,
      )
      expect(found.status).toBe(relaxed ? 'verified' : 'rejected')
      expect(
        'outcomes' in found && found.outcomes.find((each) => each.check === check),
      ).toMatchObject({
        action: relaxed ? 'log' : 'enforce',
        passed: false,
      })
    },
  )

  test.each(['strict', 'permissive', 'audit'] as const)(
    '%s never relaxes integrity',
    async (level) => {
      expect((await verify({ touchSignature: true }, { level })).status).toBe('rejected')
      const other = { ...ARTIFACT, size: 1 }
      expect((await verify({}, { level }, NOW, other)).status).toBe('rejected')
    },
  )

  test('skip verifies nothing and says so', async () => {
    expect(await verify({ touchSignature: true }, { level: 'skip' })).toEqual({ status: 'skipped' })
  })

  test('a level that relaxes a check also verifies if its input cannot be read', async () => {
    const found = await verify(
      { token: () => Uint8Array.of(1) },
      { level: 'permissive', tsa: [tsa.root] },
    )
    expect(found.status).toBe('verified')
  })
})
