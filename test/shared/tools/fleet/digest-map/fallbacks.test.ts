import { expect, test } from 'vitest'
import { addFallbacks } from '#shared/tools/fleet/digest-map/fallbacks.ts'
import { FALLBACK_KEY, formatMapRules } from '#shared/tools/webhook/digest-map/format.ts'

const line = (owner: string, tag: string, digit = '0', namespace = 'shop') => ({
  namespace,
  owner,
  tag,
  digest: `sha256:${digit.repeat(64)}`,
})

const OWNED = [line('a', 'db:1'), line('a', 'web:1')]
const FALLBACKS = [line(FALLBACK_KEY, 'db:1'), line(FALLBACK_KEY, 'web:1')]

test.each([0, 1, 2])('a map with room for %i fallbacks keeps every owner', (count) => {
  const expected = [...OWNED, ...FALLBACKS.slice(0, count)]
  const room = JSON.stringify(formatMapRules(expected)).length + 20
  expect(addFallbacks(OWNED, { owned: OWNED, seen: [], stored: FALLBACKS }, room)).toEqual(expected)
})

test.each([
  ['that does not fit ends the fallback', 'shop', FALLBACKS.slice(0, 1)],
  ['in another namespace does not matter', 'lab', FALLBACKS],
])('another digest of an owner %s', (_, namespace, fallbacks) => {
  const owned = [...OWNED, line('b', 'web:1', '1', namespace)]
  const tags = addFallbacks(OWNED, { owned, seen: [], stored: FALLBACKS })
  expect(tags).toEqual([...OWNED, ...fallbacks])
})
