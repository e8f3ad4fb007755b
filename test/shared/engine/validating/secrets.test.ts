import { expect, test } from 'vitest'
import { validatingDocument } from '#test/shared/policy/documents.ts'
import { checks, matching, validate, when } from './setup.ts'

const VALUE = 'string(object.stringData.password)'
const FAILS = `{'a': true}[${VALUE}]`

test.each([
  ['an error in a validation', checks(FAILS)],
  ['an error in a match condition', when(FAILS)],
  ['a messageExpression', { validations: [{ expression: 'false', messageExpression: VALUE }] }],
  [
    'an audit annotation',
    { ...checks('false'), auditAnnotations: [{ key: 'a', valueExpression: VALUE }] },
  ],
])("%s does not show a Secret's value", async (_, spec) => {
  const policy = validatingDocument({ ...matching({ resources: ['secrets'] }), ...spec })
  const decision = await validate([policy], {
    kind: { group: '', version: 'v1', kind: 'Secret' },
    resource: { group: '', version: 'v1', resource: 'secrets' },
    object: { metadata: { name: 'db' }, stringData: { password: 'Tr0ub4dor' } },
  })
  expect(decision.allowed).toBe(false)
  expect(JSON.stringify(decision)).not.toContain('Tr0ub4dor')
})
