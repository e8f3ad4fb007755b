import { expect, test } from 'vitest'
import { fitOwners } from '#shared/tools/fleet/digest-map/fit.ts'
import { formatMapRules } from '#shared/tools/webhook/digest-map/format.ts'

const DIGEST = `sha256:${'0'.repeat(64)}`

/** `a1` is an owner in namespace `a`. */
const toTags = (owner: string) =>
  ['web:1', 'db:1'].map((tag) => ({ namespace: owner.charAt(0), owner, tag, digest: DIGEST }))

const measure = (owners: string[]) => JSON.stringify(formatMapRules(owners.flatMap(toTags))).length

test.each([
  ['every owner that fits', 'a1 a2 b1', '', 'a1 a2 b1'],
  ['the owners that it had', 'a1 a2 a3 a4', 'a3 a4', 'a3 a4'],
  ['a share for each namespace', 'a1 a2 a3 a4 a5 b1 c1', 'a2 a3 a4 a5', 'a2 a3 b1 c1'],
  ['the owners that it had, if no share holds one', 'a1 b1 c1 d1', 'a1 c1', 'a1 c1'],
])('a full map keeps %s', (_, wanted, before, after) => {
  const [all, kept] = [wanted.split(' '), after.split(' ')]
  const room = measure(kept) + 20
  const { tags, leftOut } = fitOwners(all.map(toTags), ({ owner }) => before.includes(owner), room)
  expect(formatMapRules(tags)).toEqual(formatMapRules(kept.flatMap(toTags)))
  expect(leftOut).toBe(all.length - kept.length)
})

test('an owner whose tags take several rules counts with all of them', () => {
  const [first] = toTags('a1')
  const tags = Array.from({ length: 400 }, (_, at) => ({ ...first!, tag: `web:${at}` }))
  const room = JSON.stringify(formatMapRules(tags)).length * 0.9
  expect(fitOwners([tags], () => false, room)).toEqual({ tags: [], leftOut: 1 })
})
