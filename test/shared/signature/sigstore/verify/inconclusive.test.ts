import { describe, expect, test } from 'vitest'
import { type Bytes, sha256 } from '#shared/bytes.ts'
import type { Identity } from '#shared/signature/types.ts'
import { ARTIFACT, generatePair, ISSUER, type Json, SUBJECT } from '#test/fakes/sigstore.ts'
import { judge } from './setup.ts'

describe('inputs that allow no verdict', () => {
  test('a message signature of which only the digest is known is inconclusive', async () => {
    const value = (await sha256(ARTIFACT)) as Bytes
    const verdict = await judge({ artifact: { digest: { algorithm: 'sha256', value } } })
    expect(verdict).toMatchObject({ status: 'inconclusive', error: { code: 'INTERNAL' } })
  })

  test('a digest of another algorithm than the signed one is inconclusive', async () => {
    const value = (await sha256(ARTIFACT)) as Bytes
    const verdict = await judge({
      bundle: { signer: generatePair('P-384'), hash: 'sha384' },
      artifact: { digest: { algorithm: 'sha256', value }, verifyDigest: () => true },
    })
    expect(verdict).toMatchObject({ status: 'inconclusive', error: { code: 'INTERNAL' } })
  })

  test.each([
    {
      name: 'no start time of a log key',
      change: (root: Json) => delete root.tlogs[0].publicKey.validFor.start,
    },
    {
      name: 'no start time of a certificate log key',
      change: (root: Json) => delete root.ctlogs[0].publicKey.validFor,
    },
    {
      name: 'no start time of an authority',
      change: (root: Json) => delete root.certificateAuthorities[0].validFor.start,
    },
    {
      name: 'an invalid start time of a timestamp authority',
      change: (root: Json) => Object.assign(root.timestampAuthorities[0].validFor, { start: 'x' }),
    },
    { name: 'another media type', change: (root: Json) => delete root.mediaType },
    {
      name: 'a log without a key',
      change: (root: Json) => delete root.tlogs[0].publicKey.rawBytes,
    },
    { name: 'logs that are no list', change: (root: Json) => Object.assign(root, { tlogs: {} }) },
    {
      name: 'an authority that is no certificate',
      change: (root: Json) =>
        Object.assign(root.certificateAuthorities[0].certChain.certificates[0], {
          rawBytes: 'AAAA',
        }),
    },
    {
      name: 'a timestamp authority that is no certificate',
      change: (root: Json) =>
        Object.assign(root.timestampAuthorities[0].certChain.certificates[0], { rawBytes: 'AAAA' }),
    },
  ])('a trusted root with $name is a config error', async ({ change }) => {
    await expect(judge({ changeRoot: change })).rejects.toMatchObject({ code: 'CONFIG_INVALID' })
  })

  test.each<{ name: string; identities: Identity[] }>([
    { name: 'no identity', identities: [] },
    { name: 'a subject alone', identities: [{ subject: SUBJECT }] },
    { name: 'an issuer alone', identities: [{ issuer: ISSUER }] },
    { name: 'an empty issuer', identities: [{ issuer: '', subject: SUBJECT }] },
    {
      name: 'both forms of one',
      identities: [{ issuer: ISSUER, issuerRegExp: 'x', subject: SUBJECT }],
    },
    { name: 'a pattern that is not RE2', identities: [{ issuer: ISSUER, subjectRegExp: '(?=a)' }] },
  ])('identities with $name are a policy error', async ({ identities }) => {
    await expect(judge({ identities })).rejects.toMatchObject({ code: 'POLICY_INVALID' })
  })
})
