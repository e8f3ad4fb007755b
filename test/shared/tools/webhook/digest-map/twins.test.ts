import { expect } from 'vitest'
import { firstOfEach, testVariants } from '#test/runner/variants.ts'
import { findCalled, policy } from './twins-fixtures.ts'

testVariants(
  [
    [undefined, 'p Fail'],
    ['', 'p Fail'],
    ['waiting', 'twin p Ignore'],
    ['not-needed', 'twin p Ignore'],
    ['anything else', 'twin p Ignore'],
    ['used p.test/web:1', 'p Fail'],
  ],
  firstOfEach((row) => String(row.at(-1))),
)('a Pod with the mark %j goes to exactly one of a webhook and its twin', async (mark, called) => {
  expect(await findCalled(mark, [policy('p')])).toEqual([called])
})
