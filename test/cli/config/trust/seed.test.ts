import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { TrustedMetadataStore } from 'tuf-js/dist/store.js'
import { expect, test } from 'vitest'
import { loadPublicGoodSeed } from '#cli/config/trust/seed.ts'

const { root, newestRoot, trustedRoot } = loadPublicGoodSeed()

/** The root between the two, as `@sigstore/tuf` 5.0.0 has it. */
const BETWEEN = readFileSync(new URL('root-15.json', import.meta.url))

function followChain(newest: Buffer): number {
  const store = new TrustedMetadataStore(Buffer.from(root))
  store.updateRoot(BETWEEN)
  return store.updateRoot(newest).signed.version
}

test("the newest TUF root follows from the package's by TUF's own chain", () => {
  expect(followChain(Buffer.from(newestRoot))).toBe(16)
})

test('a copy of it with a later expiry does not', () => {
  const changed = Buffer.from(newestRoot).toString().replace('"expires": "2', '"expires": "3')
  expect(() => followChain(Buffer.from(changed))).toThrow(/signed by 0/)
})

test('the trusted root is the one that `@sigstore/tuf` 5.0.2 has beside the newest TUF root', () => {
  expect(createHash('sha256').update(trustedRoot).digest('hex')).toBe(
    '6494e21ea73fa7ee769f85f57d5a3e6a08725eae1e38c755fc3517c9e6bc0b66',
  )
})
