import { describe, expect, test } from 'vitest'
import {
  type Entry,
  formatRules,
  getValidity,
  parseRole,
} from '#shared/tools/fleet/verified-list/role.ts'
import { MAX_LIST_BYTES, updateEntries } from '#shared/tools/fleet/verified-list/update.ts'
import type { EntryVerdict } from '#shared/tools/fleet/verified-list/verdicts.ts'

const clock = { validHours: 24, now: Date.parse('2026-12-28T09:40:00Z') }
const validity = getValidity(clock)
const earlier = getValidity({ ...clock, now: Date.parse('2026-12-28T07:00:00Z') })
const PASS = { status: 'pass' } as const

function verify(names: readonly string[], verdict: EntryVerdict = PASS, isUnused = false) {
  const entries = names.map((name) => ({ hash: 'a', name, workloads: [], verdict, isUnused }))
  return { results: { entries, isComplete: true, gaps: [] }, hashes: ['a'] }
}

test('an entry lasts from the previous hour until validHours after the start of this one', () => {
  expect(Object.values(validity).map((time) => new Date(time).toISOString())).toEqual([
    '2026-12-28T08:00:00.000Z',
    '2026-12-29T09:00:00.000Z',
  ])
})

test.each([
  ['a pass renews', verify(['web']), validity, validity],
  ['a pass that the functions have not confirmed only keeps', verify(['web']), undefined, earlier],
  ['an outage keeps', verify(['web'], { status: 'unavailable', message: '' }), validity, earlier],
  ['a rejection removes', verify(['web'], { status: 'rejected', message: '' }), undefined, null],
  ['a pass without a Pod only keeps', verify(['web'], PASS, true), validity, earlier],
  ['absence under other hashes keeps', { ...verify([]), hashes: ['b'] }, undefined, earlier],
])('%s', (_, update, validity, hours) => {
  const entry = { hash: 'a', name: 'web' }
  const { entries } = updateEntries([{ ...entry, ...earlier }], { ...update, validity })
  expect(entries).toEqual(hours ? [{ ...entry, ...hours }] : [])
  expect(parseRole({ rules: formatRules(entries) }, clock).entries).toEqual(entries)
})

describe('past the size of the list', () => {
  const names = Array.from({ length: 1100 }, (_, at) => `${1000 + at}${'é'.repeat(498)}`)
  const getNames = (entries: readonly { name: string }[]) => entries.map(({ name }) => name)

  test('the last names are left out, in whatever order they come', () => {
    const { entries, leftOut } = updateEntries([], { ...verify(names.toReversed()), validity })
    const bytes = Buffer.byteLength(JSON.stringify(formatRules(entries)))
    expect(bytes).toBeLessThanOrEqual(MAX_LIST_BYTES)
    expect(bytes).toBeGreaterThan(MAX_LIST_BYTES - 1010)
    expect(getNames([...entries, ...leftOut])).toEqual(names)
  })

  test("a trial's entries give way to a new one, and are not reported", () => {
    const { results } = verify(names)
    const ofTrial = results.entries.map((each) => ({ ...each, hash: 't', isTrial: true as const }))
    const refresh = (stored: Entry[], others: typeof results.entries) =>
      updateEntries(stored, {
        results: { ...results, entries: [...ofTrial, ...others] },
        hashes: ['a', 't'],
        validity,
      })
    const { entries, leftOut } = refresh(refresh([], []).entries, results.entries.slice(-50))
    expect(getNames(entries.filter(({ hash }) => hash === 'a'))).toEqual(names.slice(-50))
    expect(leftOut).toEqual([])
  })

  test("a new entry takes no listed one's place", () => {
    const { entries: stored } = updateEntries([], { ...verify(names.slice(50)), validity: earlier })
    const { entries, leftOut } = updateEntries(stored, { ...verify(names), validity })
    expect(entries).toEqual(stored.map((entry) => ({ ...entry, ...validity })))
    expect(getNames(leftOut).slice(0, 50)).toEqual(names.slice(0, 50))
  })
})
