import { createHash } from 'node:crypto'
import { expect, test } from 'vitest'
import { MAX_LINK_CHARS, toFragment } from '#cli/pages/playground/link.ts'
import { MAX_PLAYGROUND_BYTES } from '#shared/limits/pages.ts'

test('no link is made that could not be opened', async () => {
  const noise = createHash('shake128', { outputLength: 0.75 * MAX_LINK_CHARS }).digest('base64')
  expect(await toFragment({ object: noise })).toBeUndefined()
  expect(await toFragment({ object: ' '.repeat(MAX_PLAYGROUND_BYTES) })).toBeUndefined()
})
