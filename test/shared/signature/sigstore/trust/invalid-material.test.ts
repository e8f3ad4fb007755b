import { describe, expect, test } from 'vitest'
import { computeDigest, exportSpki, newPair } from '#cli/emulators/sigstore/keys.ts'
import { toBase64 } from '#shared/bytes.ts'
import { createTrust } from '#shared/signature/sigstore/trust.ts'
import type { SigstoreTrust } from '#shared/signature/types.ts'
import { authorityOf } from '#test/fakes/fulcio.ts'
import { mint, mintIntermediate, mintRoot, NOTARY_NAME, pemOf } from '#test/fakes/pki.ts'
import { mintTsa } from '#test/fakes/tsa.ts'
import { refused } from '../setup.ts'
import { changedRoot, judge, keyPem, OURS, pem, pems, ROOT, TSA, world } from './setup.ts'

describe('invalid trust material', () => {
  const root = mintRoot()
  const many = (count: number) =>
    Array.from({ length: count }, (_, i) =>
      mintIntermediate(root, { keyName: `i${i}`, subject: NOTARY_NAME(`i${i}`) }),
    )
  test.each<{ name: string; trust: SigstoreTrust; says: string }>([
    {
      name: 'nothing at all',
      trust: {},
      says: `ctlog: set a trusted root or a transparency log key, or ignore the log`,
    },
    {
      name: 'authorities without a certificate log key or ignoreSct',
      trust: { roots: OURS.roots!, ignoreTlog: true },
      says: `keyless.roots: set a trusted root or a certificate log key, or ignore the log`,
    },
    {
      name: 'a root without a log or timestamp authority',
      trust: { root: changedRoot({ tlogs: [], timestampAuthorities: [] }) },
      says: 'trusted root: has neither a transparency log nor a timestamp authority',
    },
    { name: 'a root that is not JSON', trust: { root: '{' }, says: 'trusted root: not JSON' },
    {
      name: 'a log key that is a certificate',
      trust: { rekorPubKey: TSA },
      says: 'ctlog.rekorPubKey: public key: found a certificate',
    },
    {
      name: 'an invalid log key',
      trust: { rekorPubKey: 'x' },
      says: 'ctlog.rekorPubKey: public key: found no PEM block',
    },
    {
      name: 'a certificate log key on an unsupported curve',
      trust: { root: ROOT, ctLogPubKey: keyPem(newPair('secp256k1')) },
      says: 'ctlog.ctLogPubKey: public key: found ECDSA secp256k1',
    },
    {
      name: 'invalid roots',
      trust: { root: ROOT, roots: 'x' },
      says: 'keyless.roots: no certificate',
    },
    {
      name: 'a root of no authority',
      trust: { root: ROOT, roots: pemOf(mint()) },
      says: 'keyless.roots: a certificate that is not a CA for code signing',
    },
    {
      name: 'a damaged root',
      trust: { root: ROOT, roots: OURS.roots!.replace('A', '!') },
      says: 'keyless.roots: certificates: found',
    },
    {
      name: 'a timestamp authority of 13 certificates',
      trust: { root: ROOT, tsaCertChain: TSA + pems(many(11)) },
      says: 'ctlog.tsaCertChain: TSA certificate chain contains too many certificates (13), maximum allowed is 12',
    },
    {
      name: 'a timestamp authority of eleven intermediates',
      trust: { root: ROOT, tsaCertChain: pemOf(root) + pems(many(11)) },
      says: 'ctlog.tsaCertChain: TSA certificate chain contains too many intermediate certificates (11), maximum allowed is 10',
    },
    {
      name: 'two timestamp authorities',
      trust: { root: ROOT, tsaCertChain: TSA + pems(mintTsa().chain) },
      says: 'ctlog.tsaCertChain: certificate chain must contain at most one TSA certificate',
    },
    {
      name: 'a timestamp authority without a root',
      trust: { root: ROOT, tsaCertChain: pem(world.tsaCertificate()) },
      says: 'ctlog.tsaCertChain: no root certificate',
    },
    {
      name: 'a timestamp authority of another root',
      trust: { root: ROOT, tsaCertChain: pem(world.tsaCertificate()) + pemOf(root) },
      says: 'ctlog.tsaCertChain: its certificates do not form a chain',
    },
    {
      name: 'a timestamp authority of nothing',
      trust: { root: ROOT, tsaCertChain: 'x' },
      says: 'ctlog.tsaCertChain: no certificate',
    },
  ])('is refused when the policy loads: $name', async ({ trust, says }) => {
    const made = createTrust(trust)
    await expect(made).rejects.toMatchObject({ code: 'CONFIG_INVALID' })
    await expect(made).rejects.toThrow(says)
  })

  test('in some entries of a root leaves the other entries usable', async () => {
    const document = world.trustedRoot()
    const unknown = {
      baseUrl: 'https://old.example.com',
      publicKey: {
        rawBytes: toBase64(exportSpki(newPair('secp256k1'))),
        validFor: { start: '2020-01-01T00:00:00Z' },
      },
      logId: { keyId: toBase64(new Uint8Array(32)) },
    }
    document.tlogs.push(unknown)
    document.ctlogs.push(unknown)
    document.certificateAuthorities.push(authorityOf([mintRoot({ spec: 'RSA 1024' })]))
    document.timestampAuthorities.push(authorityOf([mintTsa().signer, mintRoot({ keyName: 'x' })]))
    expect(await judge({ trust: { root: JSON.stringify(document) } })).toMatchObject({
      status: 'verified',
    })
  })

  test('such as a wrong checkpoint key id rejects a signature that the right id verifies', async () => {
    const document = world.trustedRoot()
    document.tlogs[0].checkpointKeyId = {
      keyId: toBase64(computeDigest(exportSpki(world.rekor)).subarray(0, 4)),
    }
    expect(await judge({ trust: { root: JSON.stringify(document) } })).toMatchObject({
      status: 'verified',
    })
    document.tlogs[0].checkpointKeyId = { keyId: toBase64(new Uint8Array(4)) }
    expect(await judge({ trust: { root: JSON.stringify(document) } })).toEqual(
      refused('checkpoint is not signed by the log of the entry'),
    )
  })
})
