import { describe, expect, test } from 'vitest'
import type { RevocationStatus } from '#shared/signature/revocation/types.ts'
import { askAt, mint, mintIntermediate } from '#test/fakes/pki.ts'
import { mintCrl } from '#test/fakes/revocation.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import {
  type Answers,
  ask,
  CRL,
  certificate,
  crl,
  GOOD,
  leafAt,
  ocsp,
  read,
  review,
  revoked,
  root,
  sourceOf,
  unknown,
  usages,
  world,
} from './setup.ts'

useHeldTimers()

describe('a chain', () => {
  const middle = mintIntermediate(root, { usages, extra: askAt({ crl: [CRL] }) })
  const leaf = leafAt({ crl: ['http://b.example.com/'] }, 'below', middle)
  const chain = [leaf, middle, root]
  const below = (list: Parameters<typeof mintCrl>[0]['revoked'] = []) =>
    mintCrl({ issuer: middle, revoked: list })

  test.each<{ name: string; answers: Answers; status: RevocationStatus }>([
    {
      name: 'is good if all its certificates are good',
      answers: { 'crl.example.com': crl(), 'b.example.com': below() },
      status: GOOD,
    },
    {
      name: 'is revoked if its leaf is revoked',
      answers: { 'crl.example.com': crl(), 'b.example.com': below([{ certificate: leaf }]) },
      status: revoked('unspecified'),
    },
    {
      name: 'is revoked if an intermediate is revoked, whatever is known of the leaf',
      answers: { 'crl.example.com': crl([{ certificate: middle, reason: 2 }]) },
      status: {
        status: 'revoked',
        detail: 'C=US, ST=WA, O=Example, CN=intermediate is revoked (cACompromise)',
      },
    },
    {
      name: 'is unknown if the status of an intermediate is unknown',
      answers: { 'crl.example.com': 404, 'b.example.com': below() },
      status: {
        status: 'unknown',
        detail: 'C=US, ST=WA, O=Example, CN=intermediate: crl.example.com: answered 404',
      },
    },
    {
      name: 'is unknown if a CRL is signed by the wrong authority',
      answers: { 'crl.example.com': crl(), 'b.example.com': crl() },
      status: unknown('the CRL is not signed by the issuer'),
    },
  ])('$name', async ({ answers, status }) => {
    expect((await ask(answers, chain)).status).toEqual(status)
  })

  test('of one self-signed certificate is good without a lookup', async () => {
    const self = mint({ extra: askAt({ crl: [CRL] }) })
    const found = await ask({}, [self])
    expect(found.status).toEqual({
      status: 'good',
      detail: 'no certificate has an OCSP or CRL URL',
    })
  })
})

describe('a certificate that became invalid at a time', () => {
  const at = Date.parse('2026-03-01T00:00:00Z')
  const since = ocsp({ reason: 1, invalidFrom: new Date(at) })
  test.each([
    { name: 'a signature stamped before', signedAt: at - 1, status: GOOD },
    { name: 'a signature stamped in that instant', signedAt: at, status: revoked('keyCompromise') },
    { name: 'a signature stamped later', signedAt: at + 1, status: revoked('keyCompromise') },
    {
      name: 'a signature that is not stamped',
      signedAt: undefined,
      status: revoked('keyCompromise'),
    },
  ])('is judged for $name', async ({ signedAt, status }) => {
    const source = sourceOf(world({ 'ocsp.example.com': since }).fetch)(review())
    expect(await source.status([certificate, root].map(read), signedAt)).toEqual(status)
  })

  test('is revoked for every signing time if the response has no invalidity date', async () => {
    const source = sourceOf(world({ 'ocsp.example.com': ocsp({}) }).fetch)(review())
    expect(await source.status([certificate, root].map(read), 0)).toEqual(revoked('unspecified'))
  })
})
