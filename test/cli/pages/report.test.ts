import { expect, test } from 'vitest'
import { renderTracePage } from '#cli/common/html/trace-page.ts'
import {
  labels,
  MAP,
  playScenario,
  resourceOf,
} from '#test/shared/tools/apiserver/scenarios/scenario.ts'

test.each([
  ['the request that a webhook changed', [{}, labels('a')], 1],
  ['a refusal before a change', [labels('a'), { says: { allowed: false } }], 1],
  ['the first of equal requests', [{}, {}], 0],
])('a page opens on %s', async (_, hooks, open) => {
  const request = { operation: 'CREATE', resource: resourceOf(MAP), user: {} } as const
  const results = await Promise.all(hooks.map((a) => playScenario({ hooks: { a } })))
  const page = await renderTracePage(
    results.map((result, n) => ({ title: `${n}`, request, result })),
  )
  expect(page.match(/request \d" open/g)).toEqual([`request ${open}" open`])
})
