import { deflateSync } from 'node:zlib'
import { expect, test } from 'vitest'
import { MAX_LINK_CHARS, readLink, toFragment } from '#cli/pages/playground/link.ts'
import { MAX_PLAYGROUND_BYTES } from '#shared/limits/pages.ts'

const packed = (json: string) => `#v1.${deflateSync(json).toString('base64url')}`
const GOOD = packed('{"object":"kind: Pod"}')

test('a link holds any text, whichever page it points to', async () => {
  const state = { object: 'a: "#ü😀\ud800"\n', user: 'dana' }
  expect(await readLink(`file:///elsewhere.html${await toFragment(state)}\n`)).toEqual({ state })
})

test('version 1 is JSON in zlib and base64url', async () => {
  expect(await readLink(GOOD)).toEqual({ state: { object: 'kind: Pod' } })
})

test.each([
  ['is cut short', GOOD.slice(0, -4), 'damaged'],
  ['has a wrong character', `${GOOD.slice(0, 20)}_${GOOD.slice(21)}`, 'damaged'],
  ['is not base64url', '#v1.%%', 'damaged'],
  ['has no fragment', 'file:///page.html', 'damaged'],
  ['holds no JSON', packed('{'), 'damaged'],
  ['is of a later version', '#v2.AAAA', 'another version'],
  ['has an unknown field', packed('{"__proto__":"x"}'), 'another version'],
  ['has a field that is not text', packed('{"object":1}'), 'another version'],
  ['is too long', `#v1.${'A'.repeat(MAX_LINK_CHARS)}`, 'holds more'],
  ['inflates too far', packed(' '.repeat(MAX_PLAYGROUND_BYTES + 1)), 'holds more'],
])('a link that %s is refused', async (_, link, problem) => {
  expect(await readLink(link)).toEqual({ problem: expect.stringContaining(problem) })
})
