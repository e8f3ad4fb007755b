import { constants, type KeyObject, sign } from 'node:crypto'
import { ed25519ph } from '@noble/curves/ed25519.js'
import { expect, test } from 'vitest'
import { utf8 } from '#shared/bytes.ts'
import { importVerifyingKey } from '#shared/signature/keys/key.ts'
import { findMismatch } from '#shared/signature/keys/mismatch.ts'
import type { HashAlgorithm } from '#shared/signature/types.ts'
import { SIGNATURE_SAYS } from '#test/sentences/signatures.ts'
import { derOf, type KeyKind, keyPair } from '../setup.ts'

const message = utf8('a payload')
const PSS = { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: 32 }
const seedOf = (key: KeyObject) => key.export({ type: 'pkcs8', format: 'der' }).subarray(-32)

test.each<{
  name: string
  kind: KeyKind
  signWith: (key: KeyObject) => Uint8Array
  demanded?: HashAlgorithm
  says: RegExp
  advice?: string
  isUnsupported: boolean
}>([
  {
    name: 'an unusual hash',
    kind: 'RSA 2048',
    signWith: (key) => sign('sha512', message, key),
    says: /this RSA 2048 key, but was made with sha512, expected the key's usual hash/,
    isUnsupported: true,
  },
  {
    name: 'another hash than the policy demands',
    kind: 'P-256',
    signWith: (key) => sign('sha256', message, key),
    demanded: 'sha512',
    says: /was made with sha256, expected sha512/,
    isUnsupported: false,
  },
  {
    name: 'PSS padding',
    kind: 'RSA 2048',
    signWith: (key) => sign('sha256', message, { key, ...PSS }),
    says: /was made with RSASSA-PSS/,
    isUnsupported: true,
  },
  {
    name: 'PSS padding and the longest salt',
    kind: 'RSA 2048',
    signWith: (key) => sign('sha384', message, { key, padding: PSS.padding }),
    says: /was made with RSASSA-PSS/,
    isUnsupported: true,
  },
  {
    name: 'the encoding of WebCrypto',
    kind: 'P-256',
    signWith: (key) => sign('sha256', message, { key, dsaEncoding: 'ieee-p1363' }),
    says: /was made with the encoding of IEEE P1363/,
    isUnsupported: true,
  },
  {
    name: 'Ed25519ph',
    kind: 'Ed25519',
    signWith: (key) => ed25519ph.sign(message, seedOf(key)),
    says: new RegExp(SIGNATURE_SAYS.prehashed),
    advice: SIGNATURE_SAYS.useOtherKey,
    isUnsupported: true,
  },
])('a signature with $name is told from one by another key', async (row) => {
  const { kind, signWith, demanded, says, advice, isUnsupported } = row
  const key = await importVerifyingKey(derOf(keyPair(kind).publicKey))
  const signedBy = (name: string) => {
    return { message, signature: new Uint8Array(signWith(keyPair(kind, name).privateKey)) }
  }
  expect(await key.verify(message, signedBy('ours').signature, demanded)).toBeUndefined()
  expect(await findMismatch(key, signedBy('ours'), demanded)).toMatchObject({
    reason: expect.stringMatching(says),
    ...(advice && { advice }),
    isUnsupported,
  })
  expect(await findMismatch(key, signedBy('theirs'), demanded)).toBeUndefined()
})
