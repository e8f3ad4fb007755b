import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { blocksOf, PAGES, readPage } from './pages.ts'

const exceptions = PAGES.flatMap((page) =>
  blocksOf(readPage(page))
    .filter(({ text }) => /^kind: PolicyException$/m.test(text))
    .map(({ heading, text }) => ({ page, heading, ...parse(text) }))
    .filter(
      ({ metadata: { namespace, name } }) =>
        !readPage(page).includes(`clusterWide:\n    - ${namespace}/${name}\n`) &&
        !readPage(page).includes(`central: ${namespace}\n`),
    ),
)

// A project loads no other exception, unless its config lists it or makes its namespace the central one.
test.each(exceptions)(
  'the exception under "$heading" in $page names its namespace',
  ({ metadata, spec }) => {
    expect(spec.matchConditions).toContainEqual({
      name: expect.any(String),
      expression: `request.namespace == "${metadata.namespace}"`,
    })
  },
)

test('the manual has exceptions to check', () => {
  expect(exceptions).not.toEqual([])
})
