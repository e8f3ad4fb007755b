import { constants, sign } from 'node:crypto'
import { expect, test } from 'vitest'
import { utf8 } from '#shared/bytes.ts'
import { importVerifyingKey } from '#shared/signature/keys/key.ts'
import { whyNotVerified } from '#shared/signature/keys/mismatch.ts'
import { derOf, type KeyKind, keyPair } from '../setup.ts'

const PSS = { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: 32 }

test.each<{
  name: string
  kind: KeyKind
  hash: string | null
  by?: string
  with?: object
  says?: RegExp
}>([
  { name: 'another key', kind: 'P-256', hash: 'sha256', by: 'theirs' },
  { name: 'another RSA key', kind: 'RSA 2048', hash: 'sha512', by: 'theirs' },
  {
    name: 'an unusual hash',
    kind: 'RSA 2048',
    hash: 'sha512',
    says: /matches this RSA 2048 key, but was made with sha512: set hashAlgorithm/,
  },
  {
    name: 'another padding',
    kind: 'RSA 2048',
    hash: 'sha256',
    with: PSS,
    says: /matches this RSA 2048 key, but was made with RSASSA-PSS/,
  },
  {
    name: 'another Ed25519 key, which looks like Ed25519ph',
    kind: 'Ed25519',
    hash: null,
    by: 'theirs',
    says: /not a plain Ed25519 signature by this key; .* Ed25519ph/,
  },
])('a signature with $name is told apart', async ({ kind, hash, by, with: options, says }) => {
  const message = utf8('a payload')
  const signature = new Uint8Array(
    sign(hash, message, { key: keyPair(kind, by).privateKey, ...options }),
  )
  const key = await importVerifyingKey(derOf(keyPair(kind).publicKey))
  expect(await key.verify(message, signature)).toBeUndefined()
  expect(await whyNotVerified(key, { message, signature }, undefined)).toEqual(
    says && expect.stringMatching(says),
  )
})
