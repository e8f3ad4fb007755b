import { describe, expect, test } from 'vitest'
import { AdmissionError } from '#shared/errors.ts'
import type { NotaryPolicy } from '#shared/signature/notary/types.ts'
import type { RevocationStatus } from '#shared/signature/revocation/types.ts'
import type { Certificate } from '#shared/signature/x509/certificate.ts'
import { CHAIN, type Rules, stamped, tsa, verdict, verify } from './setup.ts'

describe('revocation', () => {
  type Asked = { chain: readonly Certificate[]; signedAt: number | undefined }
  /** A revocation source that returns these statuses in turn and records its calls. */
  const source = (...statuses: RevocationStatus['status'][]) => {
    const asked: Asked[] = []
    const status = async (chain: readonly Certificate[], signedAt?: number) => {
      asked.push({ chain, signedAt })
      const said = statuses[asked.length - 1] ?? 'good'
      return { status: said, detail: `${said} it is` }
    }
    return { asked, status }
  }
  const failing = (error: Error) => ({ status: () => Promise.reject(error) })
  const down = failing(new AdmissionError('REGISTRY_UNREACHABLE', 'no answer'))
  const notKnown = 'revocation status is unknown: unknown it is'

  test.each<{ name: string; revocation: NotaryPolicy['revocation']; expected: string }>([
    { name: 'skip verifies without a lookup', revocation: { mode: 'skip' }, expected: 'verified' },
    {
      name: 'strict and good verifies',
      revocation: { mode: 'strict', source: source('good', 'good') },
      expected: 'verified',
    },
    {
      name: 'strict and unknown is inconclusive',
      revocation: { mode: 'strict', source: source('unknown') },
      expected: `inconclusive: REVOCATION_UNKNOWN: ${notKnown}`,
    },
    {
      name: 'strict without an answer is inconclusive',
      revocation: { mode: 'strict', source: down },
      expected: 'inconclusive: REGISTRY_UNREACHABLE: no answer',
    },
    {
      name: 'softfail and unknown verifies',
      revocation: { mode: 'softfail', source: source('unknown') },
      expected: 'verified',
    },
    {
      name: 'softfail without an answer verifies',
      revocation: { mode: 'softfail', source: down },
      expected: 'verified',
    },
    {
      name: 'softfail is inconclusive if the review itself cut the lookup short',
      revocation: {
        mode: 'softfail',
        source: {
          status: async () => ({ status: 'unknown', detail: 'unknown it is', isCutShort: true }),
        },
      },
      expected: `inconclusive: REVOCATION_UNKNOWN: ${notKnown}`,
    },
    {
      name: 'softfail is inconclusive after an internal error',
      revocation: { mode: 'softfail', source: failing(new TypeError('a bug')) },
      expected: 'inconclusive: INTERNAL: revocation: TypeError: a bug',
    },
    {
      name: 'softfail and revoked is rejected',
      revocation: { mode: 'softfail', source: source('revoked') },
      expected: 'rejected: revoked it is',
    },
    {
      name: 'a revoked certificate is rejected, although another status is unknown',
      revocation: { mode: 'strict', source: source('unknown', 'revoked') },
      expected: 'rejected: revoked it is',
    },
    {
      name: 'a revoked timestamp authority is rejected',
      revocation: { mode: 'softfail', source: source('good', 'revoked') },
      expected: 'rejected: revoked it is',
    },
  ])('$name', async ({ revocation, expected }) => {
    expect(verdict(await verify({ token: stamped() }, { revocation, tsa: [tsa.root] }))).toBe(
      expected,
    )
  })

  test('is asked with the time of a trusted timestamp for the signer, and without for its authority', async () => {
    const strict = source()
    const revocation = { mode: 'strict', source: strict } as const
    await verify({ token: stamped() }, { revocation, tsa: [tsa.root] })
    expect(strict.asked.map(({ chain, signedAt }) => [chain.length, signedAt])).toEqual([
      [CHAIN.length, Date.parse('2026-01-01T00:00:00Z')],
      [2, undefined],
    ])
  })

  test('is checked without a signing time if no timestamp is trusted', async () => {
    const strict = source()
    await verify({ token: stamped() }, { revocation: { mode: 'strict', source: strict } })
    expect(strict.asked).toEqual([expect.objectContaining({ signedAt: undefined })])
  })

  test('is not checked for an untrusted chain, whatever the level', async () => {
    const strict = source()
    const rules: Rules = { ca: [], level: 'audit', revocation: { mode: 'strict', source: strict } }
    const found = await verify({}, rules)
    expect(strict.asked).toEqual([])
    expect('outcomes' in found && found.outcomes.at(-1)).toEqual({
      check: 'revocation',
      action: 'log',
      passed: false,
      detail: 'revocation was not checked, because the chain is not trusted',
    })
  })
})
