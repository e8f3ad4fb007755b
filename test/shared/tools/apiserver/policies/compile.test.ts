import { expect, test } from 'vitest'
import { readObjects } from '#shared/tools/apiserver/input/objects.ts'
import { loadChain } from '#shared/tools/apiserver/server/load.ts'
import { play } from '../play.ts'
import { COSTLY, conditions, mutating, mutations, validating, validations } from './objects.ts'

const variables = (...pairs: string[][]) => ({
  variables: pairs.map(([name, expression]) => ({ name, expression })),
})
const validation = (fields: object) =>
  validating({ validations: [{ expression: 'true', ...fields }] })
const annotations = (...values: string[]) =>
  validating({ auditAnnotations: values.map((valueExpression) => ({ key: 'k', valueExpression })) })

test.each([
  ['nothing to check', validating(validations()), 'spec.auditAnnotations: Required value'],
  ['a blank expression', validation({ expression: ' ' }), 'expression is not specified'],
  [
    'a result that may not be a bool',
    validation({ expression: 'object.on' }),
    '"object.on": must evaluate to bool but got dyn',
  ],
  [
    'params without a paramKind',
    validation({ expression: 'params == 1' }),
    "undeclared reference to 'params'",
  ],
  [
    'a library that this release introduced',
    validation({ expression: '[1].sort() == []' }),
    "undeclared reference to 'sort'",
  ],
  [
    'a constant that cannot be folded',
    validation({ expression: "int('one') == 1" }),
    'Internal error: program instantiation failed',
  ],
  [
    'a message of two lines',
    validation({ message: 'a\rb' }),
    '"a\\rb": must not contain line breaks',
  ],
  ['a blank message', validation({ message: ' ' }), '" ": must be non-empty if specified'],
  [
    'the authorizer in a message',
    validation({ messageExpression: `string(${COSTLY})` }),
    "undeclared reference to 'authorizer'",
  ],
  ['an unknown reason', validation({ reason: 'Gone' }), 'reason: Unsupported value: "Gone"'],
  [
    'a variable that reads a later one',
    validating(variables(['a', 'variables.b'], ['b', '1'])),
    "undefined field 'b'",
  ],
  [
    'a reserved word as a variable',
    validating(variables(['namespace', '1'])),
    'must be a valid CEL identifier',
  ],
  [
    'a variable in a condition',
    validating({ ...variables(['a', 'true']), ...conditions('variables.a') }),
    "undeclared reference to 'variables'",
  ],
  ['too many conditions', validating(conditions(...Array(65).fill('true'))), 'Too many: 65'],
  ['an annotation twice', annotations('null', 'null'), 'key: Duplicate value: "k"'],
  ['a long annotation', annotations(`'${'x'.repeat(5120)}'`), 'must not exceed 5120 bytes'],
  ['no mutation', mutating({}), 'mutations must contain at least one item'],
  [
    'an unknown patch type',
    mutating({ mutations: [{ patchType: 'Merge' }] }),
    'Unsupported value: "Merge"',
  ],
  [
    'a patch type without its member',
    mutating({ mutations: [{ patchType: 'JSONPatch' }] }),
    'jsonPatch: Required value',
  ],
  [
    'a patch of the wrong type',
    mutating(mutations('[]')),
    'must evaluate to list(JSONPatch) but got list(dyn)',
  ],
  [
    'a patch in a variable',
    mutating({ ...mutations('Object{}'), ...variables(['a', 'Object{}']) }),
    "undeclared reference to 'Object'",
  ],
])('a policy with %s is refused', async (_, [object], text) => {
  const { status } = await play([], { object })
  expect(status).toMatchObject({ code: 422, message: expect.stringContaining(text) })
})

test('an error points into its expression, past the white space that is trimmed', async () => {
  const text = JSON.stringify(validating(conditions('  true && typo'))[0])
  const loaded = await loadChain(readObjects('guard.json', text))
  const place = { file: 'guard.json', line: 1, column: text.indexOf('typo') + 1 }
  expect(loaded).toMatchObject({ errors: [{ place }] })
})
