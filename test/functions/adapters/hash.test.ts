import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { portableHash } from '#functions/adapters/hash-portable.ts'
import { type Bytes, hashInPlaceWith, sha256, toHex, utf8 } from '#shared/bytes.ts'
import { MAX_HASHED_IN_PLACE_BYTES } from '#shared/limits/registry.ts'
import { scale } from '#test/runner/random.ts'

const bytes = fc.uint8Array({ maxLength: 300 })

test.each([
  { name: 'of Node', hash: nodeHash },
  { name: 'in JavaScript', hash: portableHash },
])('the hashes $name are those of WebCrypto', async ({ hash }) => {
  expect(toHex(hash.sha256(utf8('abc')))).toBe(
    'ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad',
  )
  await fc.assert(
    fc.property(fc.uint8Array({ minLength: 1, maxLength: 100 }), bytes, async (key, message) => {
      const algorithm = { name: 'HMAC', hash: 'SHA-256' }
      const imported = await crypto.subtle.importKey('raw', key as Bytes, algorithm, false, [
        'sign',
      ])
      const [digest, mac] = await Promise.all([
        crypto.subtle.digest('SHA-256', message as Bytes),
        crypto.subtle.sign('HMAC', imported, message as Bytes),
      ])
      expect(hash.sha256(message)).toEqual(new Uint8Array(digest))
      expect(hash.hmacSha256(key, message)).toEqual(new Uint8Array(mac))
    }),
    { numRuns: scale(50) },
  )
})

test.each([
  [0, 1],
  [MAX_HASHED_IN_PLACE_BYTES, 1],
  [MAX_HASHED_IN_PLACE_BYTES + 1, 0],
])('%i bytes have the digest of WebCrypto, with %i hashes in place', async (length, expected) => {
  let calls = 0
  hashInPlaceWith((message) => {
    calls++
    return nodeHash.sha256(message)
  })
  const bytes = new Uint8Array(length + 1).fill(7).subarray(1)
  expect(await sha256(bytes)).toEqual(new Uint8Array(await crypto.subtle.digest('SHA-256', bytes)))
  expect(calls).toBe(expected)
})
