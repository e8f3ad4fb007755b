import { describe, expect, test } from 'vitest'
import * as der from '#cli/crypto/der.ts'
import { generatePair, ISSUER } from '#test/fakes/sigstore.ts'
import { notSupported } from '../setup.ts'
import { asChain, DSSE, entryOf, judge, P256, type Setup, spkiOf, V2, world } from './setup.ts'

const rows: ({ name: string; reason: string } & Setup)[] = [
  {
    name: 'two DSSE signatures',
    bundle: DSSE,
    change: (bundle) => bundle.dsseEnvelope.signatures.push(bundle.dsseEnvelope.signatures[0]),
    reason: 'DSSE envelope has 2 signatures, expected one',
  },
  {
    name: 'base64 with something in it that decoders skip',
    change: (bundle) => {
      // With another number of characters, cosign's answer would depend on the signature's padding.
      bundle.messageSignature.signature = `\r\n\r\n${bundle.messageSignature.signature}`
    },
    reason: 'message signature is not base64 of at most 2048 bytes',
  },
  {
    name: 'an unsupported hash algorithm',
    change: (bundle) => {
      bundle.messageSignature.messageDigest.algorithm = 'SHA3_256'
    },
    reason: 'message digest has the algorithm "SHA3_256", expected SHA2_256, _384 or _512',
  },
  {
    name: 'another media type',
    bundle: { mediaType: 'application/vnd.dev.sigstore.bundle.v0.9+json' },
    reason: 'bundle media type is "application/vnd.dev.sigstore.bundle.v0.9+json"',
  },
  {
    name: 'a root of its own',
    bundle: { mediaType: V2 },
    change: (bundle) => asChain(bundle, world.caCertificate),
    reason: 'bundle includes a root certificate',
  },
  {
    name: 'more entries than the limit',
    change: (bundle) => {
      bundle.verificationMaterial.tlogEntries = Array(33).fill(entryOf(bundle))
    },
    reason: 'log entries are not a list of at most 32',
  },
  {
    name: 'a dsse entry with two signatures',
    bundle: {
      ...DSSE,
      changeBody: (body) => body.spec.signatures.push(body.spec.signatures[0]),
    },
    reason: 'log entry does not hold exactly one signature',
  },
  {
    name: 'an entry of an unknown kind',
    bundle: { kind: 'rekord 0.0.1' },
    reason: 'log entry is of the unknown kind "rekord 0.0.1"',
  },
  {
    name: 'an extension twice',
    bundle: {
      leaf: {
        extra: [der.sequence(der.oid('1.3.6.1.4.1.57264.1.8'), der.octets(der.utf8String('x')))],
      },
    },
    reason: 'extension 1.3.6.1.4.1.57264.1.8 occurs twice',
  },
  {
    name: 'a log entry with a certificate, where the attestor has only its key',
    bundle: { signer: P256 },
    key: spkiOf(P256),
    reason: 'log entry has the key in a certificate, expected a plain public key',
  },
  {
    name: 'a certificate without a purpose',
    bundle: { leaf: { usages: [] } },
    reason: 'certificate lacks the extended key usage for code signing',
  },
  {
    name: 'a certificate of an authority',
    bundle: { leaf: { isCa: true } },
    reason: 'certificate is a CA certificate, expected a leaf',
  },
  {
    name: 'a certificate that may not sign',
    bundle: { leaf: { keyUsage: 0x06 } },
    reason: 'certificate is not for digital signatures',
  },
  {
    name: 'log entries under their name in snake_case',
    change: ({ verificationMaterial: material }) => {
      material.tlog_entries = material.tlogEntries
      delete material.tlogEntries
    },
    reason: 'bundle has the field "tlog_entries", expected names in camelCase',
  },
]

describe('a bundle in a form that is not supported', () => {
  test.each(rows)('is inconclusive with $name', async ({ name: _, reason, ...setup }) => {
    expect(await judge(setup)).toMatchObject(notSupported(reason))
  })

  // The identity in a certificate that cannot be parsed may be anybody's.
  const readable = rows.filter(({ name }) => name !== 'an extension twice')
  test.each(readable)('is rejected for another signer, with $name', async (setup) => {
    const other = setup.key
      ? { key: spkiOf(generatePair('P-384')) }
      : { identities: [{ issuer: ISSUER, subject: 'https://other.test' }] }
    expect(await judge({ ...setup, ...other })).toMatchObject({ status: 'rejected' })
  })
})
