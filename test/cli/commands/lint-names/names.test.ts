import { expect, test } from 'vitest'
import { validatingDocument } from '#test/shared/policy/documents.ts'
import { anyContainer, lintNames, pinning, toConditions } from './lint.ts'

test.each([
  ['0.10', 'warning'],
  ['0.9', 'note'],
])('under defaults %s, a rule that a digest gets past is a %s', async (defaults, severity) => {
  const isLatest = anyContainer("c.image.endsWith(':latest')")
  const documents = [
    pinning({ matchConditions: toConditions(isLatest) }),
    validatingDocument({ validations: [{ expression: `!${isLatest}` }] }),
  ]
  expect(await lintNames(documents, { defaults })).toEqual([
    expect.stringMatching(`^${severity} spec.matchConditions.* gets past the policy`),
    expect.stringMatching(`^${severity} spec.validations.* policy signed adds that digest`),
  ])
})
