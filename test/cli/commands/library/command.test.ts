import { expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { print } from './print.ts'

test('without a name it lists the libraries', async () => {
  const { code, out } = await print('')
  expect([code, out.match(/^\S+/gm)]).toEqual([0, ['baseline', 'restricted', 'good-practices']])
})

test('by default nothing is denied, and it says so', async () => {
  const { out, err } = await print('good-practices --param requiredLabels=team')
  const bindings = parseAllDocuments(out).filter((each) => each.hasIn(['spec', 'policyName']))
  expect(bindings).toHaveLength(15)
  for (const each of bindings) expect(each.toJS().spec.validationActions).toEqual(['Warn', 'Audit'])
  expect(out).not.toContain('Deny')
  expect(err.match(/--action Deny|GP-\d+/g)).toEqual(['--action Deny', 'GP-01'])
})
