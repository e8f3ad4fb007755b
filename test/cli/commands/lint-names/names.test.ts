import { expect, test } from 'vitest'
import { validatingDocument } from '#test/shared/policy/documents.ts'
import { anyContainer, lintNames, pinning, toConditions } from './lint.ts'

test('a rule that a digest gets past is a warning', async () => {
  const isLatest = anyContainer("c.image.endsWith(':latest')")
  const documents = [
    pinning({ matchConditions: toConditions(isLatest) }),
    validatingDocument({ validations: [{ expression: `!${isLatest}` }] }),
  ]
  expect(await lintNames(documents)).toEqual([
    expect.stringMatching('^warning spec.matchConditions.* gets past the policy'),
    expect.stringMatching('^warning spec.validations.* policy signed adds that digest'),
  ])
})
