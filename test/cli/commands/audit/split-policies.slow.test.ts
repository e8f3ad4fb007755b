import { expect } from 'vitest'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { testVariants } from '#test/runner/variants.ts'
import { validatingDocument } from '#test/shared/policy/documents.ts'
import { subjectOf } from '#test/shared/tools/webhook/verified-list/setup.ts'
import { startForecasts, summarize, web } from './verified-list-setup.ts'

// Policies that are slow to compile together get a webhook each, and keep their common hash.

const { forecast, policy, signed } = await startForecasts()

/** A policy that requires the label of its name, and is slow to compile. */
function requiring(name: string, comparisons: number) {
  const slow = Array.from({ length: comparisons }, (_, at) => `${at}==0`).join('||')
  const validations = [slow, `object.metadata.?labels.?${name}.hasValue()`]
  const autogen = { podControllers: { controllers: ['none'] } }
  const spec = { autogen, validations: validations.map((expression) => ({ expression })) }
  return validatingDocument(spec, name)
}

const SPLIT = [requiring('a', 1300), requiring('b', 1301)]
const PAST_BUDGET = ['a', 'b', 'c'].map((name, at) => requiring(name, 2400 + at))

testVariants([
  ['policies that fit', SPLIT],
  ['those before the end of the budget', PAST_BUDGET],
])('%s ask for one hash in two webhooks', async (_, documents) => {
  const { passing } = await findVerifiedLists(await subjectOf(documents))
  expect([passing.length, new Set(passing.map(({ hash }) => hash)).size]).toEqual([2, 1])
})

testVariants<[string, object[], string[], string]>(
  [
    ['comes back if it passes both webhooks', SPLIT, ['a', 'b'], '1 of 1'],
    ['is stopped by the first', SPLIT, ['b'], '0 of 1, violation a'],
    ['is stopped by the second', SPLIT, ['a'], '0 of 1, violation b'],
    [
      'is stopped by a policy past the budget',
      PAST_BUDGET,
      ['a', 'b', 'c'],
      '0 of 1, blocking-policy c',
    ],
  ],
  (_, at) => at < 3,
)('a workload %s', async (_, documents, names, expected) => {
  const labels = Object.fromEntries(names.map((name) => [name, 'yes']))
  const policies = [policy(), ...documents]
  expect(summarize(await forecast([web(signed.pinned, { labels })], { policies }))).toBe(expected)
})
