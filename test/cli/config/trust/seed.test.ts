import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { TrustedMetadataStore } from 'tuf-js/dist/store.js'
import { expect, test } from 'vitest'
import { EARLIER_ROOT_HASH, loadPublicGoodSeed } from '#cli/config/trust/seed.ts'

/** The TUF roots of `@sigstore/tuf` 4.0.2 and 5.0.0. */
const EARLIER = readFileSync(new URL('root-14.json', import.meta.url))
const BETWEEN = readFileSync(new URL('root-15.json', import.meta.url))

const packaged = Buffer.from(loadPublicGoodSeed().root)

function followChain(newest: Buffer): number {
  const store = new TrustedMetadataStore(EARLIER)
  store.updateRoot(BETWEEN)
  return store.updateRoot(newest).signed.version
}

test("the packaged TUF root follows by TUF's own chain from the earlier one that policies may name", () => {
  expect(createHash('sha256').update(EARLIER).digest('hex')).toBe(EARLIER_ROOT_HASH)
  expect(followChain(packaged)).toBe(16)
})

test('a copy of it with a later expiry does not', () => {
  const changed = packaged.toString().replace('"expires": "2', '"expires": "3')
  expect(() => followChain(Buffer.from(changed))).toThrow(/signed by 0/)
})

test('the trusted root is the one that `@sigstore/tuf` 5.0.2 has', () => {
  expect(createHash('sha256').update(loadPublicGoodSeed().trustedRoot).digest('hex')).toBe(
    '6494e21ea73fa7ee769f85f57d5a3e6a08725eae1e38c755fc3517c9e6bc0b66',
  )
})
