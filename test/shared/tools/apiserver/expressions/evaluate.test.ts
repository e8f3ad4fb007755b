import { expect, test } from 'vitest'
import { play } from '../play.ts'
import {
  BROKEN,
  COSTLY,
  CREATE,
  causeOf,
  configMap,
  OUT_OF_BUDGET,
  policySteps,
  validating,
  validations,
} from '../policies/objects.ts'

/** Plays a policy that reads its variable `v` twice. */
async function evaluated(...definitions: string[]) {
  const variables = [
    ...definitions.map((expression) => ({ name: 'v', expression })),
    { name: 'unused', expression: BROKEN },
  ]
  const result = await play(
    validating({ variables, ...validations('has(variables.v)', 'has(variables.v)') }),
    CREATE,
  )
  return { cause: causeOf(result), traces: policySteps(result)[0]?.expressions ?? [] }
}

test('a variable is evaluated on first use, and has a cost of its own', async () => {
  const { traces } = await evaluated('object.data.mode')
  expect(traces.map(({ name, value, cost }) => [name, value, cost])).toEqual([
    ['variables.v', '"fast"', 3],
    ['validations[0]', 'true', 1],
    ['validations[1]', 'true', 1],
  ])
})

test('a variable that reads its own name ends in an error', async () => {
  expect((await evaluated('1', 'variables.v + 1')).cause).toMatch(/it depends on itself$/)
})

test('variables draw on the budget of what reads them', async () => {
  const variables = Array.from({ length: 15 }, (_, at) => ({ name: `v${at}`, expression: COSTLY }))
  const all = variables.map(({ name }) => `variables.${name}`).join(' && ')
  expect(causeOf(await play(validating({ variables, ...validations(all) }), CREATE))).toBe(
    OUT_OF_BUDGET,
  )
})

test('policies that each keep their budget can still use up the time of a request', async () => {
  const params = Array.from({ length: 40 }, (_, at) => configMap(`p${at}`))
  const objects = validating(
    {
      paramKind: { apiVersion: 'v1', kind: 'ConfigMap' },
      failurePolicy: 'Ignore',
      ...validations(...Array(14).fill(COSTLY)),
    },
    { paramRef: { selector: {}, parameterNotFoundAction: 'Deny' } },
  )
  expect((await play([...objects, ...params], CREATE)).status.code).toBe(504)
})

test.each([
  ['[object.data, dyn({})]', '[{"mode": "fast"}, {}]'],
  ['optional.of([2.0])', 'optional.of([2.0])'],
  [`[1]${'.map(x, dyn([x, x]))'.repeat(60)}`, expect.stringMatching(/^\[{61}1, 1.{134}…$/)],
])('the trace shows value %#', async (expression, value) => {
  expect((await evaluated(expression)).traces[0]?.value).toEqual(value)
})

test.each([
  ['object.data.mode > 1', 'no such overload', 'no such overload: _>_(string, int)'],
  ['object.data > 1', 'no such overload: _>_', 'no such overload: _>_(map, int)'],
  ["object.data.contains('a')", 'no such overload', 'no such overload: contains(map, string)'],
  ['int(object.data)', 'no such overload: int(map)', 'no such overload: int(map)'],
  [
    'oldObject.all(x, x)',
    "got 'types.Null', expected iterable type",
    "got 'null_type', expected iterable type",
  ],
  [
    'duration(object.data.mode)',
    "type conversion error from 'string' to 'google.protobuf.Duration'",
    'time: invalid duration "fast"',
  ],
])(
  "%s fails in the API server's words, and in plainer ones in the trace",
  async (expression, told, traced) => {
    const { cause, traces } = await evaluated(expression)
    expect([cause.split('fails to evaluate: ')[1], traces[0]?.error]).toEqual([told, traced])
  },
)

test('reading managedFields makes the verdict a guess', async () => {
  const objects = validating(validations('!has(object.metadata.managedFields)'))
  expect((await play(objects, CREATE)).assumptions).toEqual([
    expect.stringContaining('not simulated'),
  ])
})
