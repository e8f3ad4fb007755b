import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { blocksOf, PAGES, readPage } from './pages.ts'

const exceptions = PAGES.flatMap((page) =>
  blocksOf(readPage(page))
    .filter(({ text }) => /^kind: PolicyException$/m.test(text))
    .map(({ heading, text }) => ({ page, heading, spec: parse(text).spec })),
)

// Its metadata.namespace does not limit an exception, and a Pod's author writes everything else.
test.each(exceptions)('the exception under "$heading" in $page names a namespace', ({ spec }) => {
  expect(spec.matchConditions).toContainEqual({
    name: expect.any(String),
    expression: expect.stringMatching(/^request\.namespace == "[\w-]+"$/),
  })
})

test('the manual has exceptions to check', () => {
  expect(exceptions).not.toEqual([])
})
