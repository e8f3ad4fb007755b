import { beforeAll, describe, expect, test } from 'vitest'
import type { Row } from '#cli/commands/test/compare.ts'
import { pod, policy, run, testFile, USUAL, useRegistry } from './test-project.ts'
import { getExpected, getRowFiles, getRowName, VALIDATING_ROWS } from './validating-rows.ts'

useRegistry()

const expects = (name: string, resource: string, result: string, more = '') =>
  `  - { policy: ${name}, isValidatingPolicy: true, resources: [${resource}], result: ${result}${more} }\n`

describe("results and messages are those of Kyverno's CLI", () => {
  let rows: Row[]
  beforeAll(async () => {
    const results = VALIDATING_ROWS.map((row) =>
      expects(getRowName(row), getRowName(row), row.result),
    )
    const file = testFile(results.join(''), 'exceptions: [exceptions.yaml]\n')
    const files = { ...getRowFiles(VALIDATING_ROWS), 'kyverno-test.yaml': file }
    const [ran] = JSON.parse((await run(files, '-o', 'json')).out).tests
    expect(ran.faults ?? ran.error).toBeUndefined()
    rows = ran.rows
  })

  test.each(VALIDATING_ROWS)('$name', (row) => {
    const { got, message } = rows[VALIDATING_ROWS.indexOf(row)]!
    expect({ result: got, message }).toMatchObject({
      ...getExpected(row),
      ...(row.ours && { message: row.ours }),
    })
  })
})

const validating = (
  expression: string,
  more = '',
  name = 'check',
) => `apiVersion: policies.kyverno.io/v1
kind: ValidatingPolicy
metadata: { name: ${name} }
spec:
  matchConstraints:
    resourceRules: [{ apiGroups: [""], apiVersions: [v1], operations: ["*"], resources: [pods] }]
  validations: [{ expression: ${JSON.stringify(expression)} }]
  ${more}
`

const CONTEXT = `kind: Context
spec:
  resources: [{ apiVersion: v1, kind: ConfigMap, metadata: { name: limits, managedFields: [] }, data: { max: "1" } }]
  images: [{ image: "a.test/web:1", config: { os: linux } }]
`

describe('the inputs of a test', () => {
  test.each([
    {
      name: 'a context gives resources',
      expression: 'resource.Get("v1", "configmaps", "default", "limits").data.max == "2"',
      more: 'context: context.yaml',
    },
    {
      name: 'a list has no managedFields, as at admission',
      expression:
        'resource.List("v1", "configmaps", "").items.all(c, has(c.metadata.managedFields))',
      more: 'context: context.yaml',
    },
    {
      name: 'a context gives image data',
      expression: 'image.GetMetadata("a.test/web:1").config.os != "linux"',
      more: 'context: context.yaml',
    },
    {
      name: 'an image that the context lacks is an error',
      expression: 'image.GetMetadata("a.test/web:2").config.os != "linux"',
      more: 'context: context.yaml',
      result: 'error',
    },
    {
      name: 'values give namespaces',
      expression: 'namespaceObject.metadata.labels.tier != "gold"',
      more: 'values: { namespaceSelector: [{ name: default, labels: { tier: gold } }] }',
    },
    {
      name: 'values set the operation, and an update is judged although it changes nothing',
      expression: 'object != oldObject',
      more: 'values: { globalValues: { request.operation: UPDATE } }',
    },
    {
      name: "a result's operation overrides that",
      expression: 'object != null || oldObject.metadata.name != "good"',
      more: 'values: { globalValues: { request.operation: UPDATE } }',
      field: ', operation: DELETE',
    },
    {
      name: 'userinfo gives the user',
      expression: 'request.userInfo.username != "ann"',
      more: 'userinfo: user.yaml',
    },
    {
      name: 'apiCallResponses answer HTTP calls',
      expression: 'http.Get("https://a.test/b").allowed == true',
      more: 'apiCallResponses: [{ url: "https://a.test/b", response: { body: { allowed: false } } }]',
    },
    {
      name: "their answer is also below body, as in Kyverno's CLI",
      expression: 'http.Get("https://a.test/b").body.allowed == true',
      more: 'apiCallResponses: [{ url: "https://a.test/b", response: { body: { allowed: false } } }]',
    },
    {
      name: 'a call that they do not answer is an error',
      expression: 'http.Get("https://a.test/b").allowed == true',
      more: 'apiCallResponses: [{ url: "https://a.test/b", method: POST, response: { body: {} } }]',
      result: 'error',
    },
    {
      name: 'a policy in JSON mode judges payloads',
      expression: 'object.port != 22',
      spec: 'evaluation: { mode: JSON }',
      more: 'jsonPayloads: [data/a.json]',
      resource: 'data/a.json',
    },
  ])('$name', async ({ expression, spec, more, resource = 'good', result = 'fail', field }) => {
    const { code, out } = await run({
      'policy.yaml': validating(expression, spec),
      'resources.yaml': pod('good', 'signed'),
      'context.yaml': CONTEXT,
      'user.yaml': 'userInfo: { username: ann }',
      'data/a.json': '{"port": 22}',
      'kyverno-test.yaml': testFile(expects('check', resource, result, field), `${more}\n`),
    })
    expect([code, out]).toEqual([0, expect.stringContaining('1 passed, 0 failed')])
  })

  test('the flag of a result chooses between two kinds of policy with one name', async () => {
    const image =
      '  - { policy: signed, isImageValidatingPolicy: true, resources: [good], result: pass }\n'
    const { out } = await run({
      ...USUAL(),
      'policy.yaml': `${policy()}---\n${validating('false', '', 'signed')}`,
      'kyverno-test.yaml': testFile(image + expects('signed', 'good', 'fail')),
    })
    expect(out).toContain('2 passed, 0 failed')
  })

  test('every document of a test file is run', async () => {
    const tests = ['pass', 'fail'].map((each) => testFile(expects('check', 'good', each)))
    const files = { 'policy.yaml': validating('true'), 'kyverno-test.yaml': tests.join('---\n') }
    const { code, out } = await run({ ...USUAL(), ...files })
    expect([code, out]).toEqual([1, expect.stringContaining('1 passed, 1 failed')])
  })

  test('a skip does not satisfy an expected pass', async () => {
    const { code, out } = await run({
      ...USUAL(),
      'policy.yaml': validating(
        'true',
        'matchConditions: [{ name: old, expression: oldObject != null }]',
      ),
      'kyverno-test.yaml': testFile(expects('check', 'good', 'pass')),
    })
    expect([code, out]).toEqual([1, expect.stringContaining('skip, expected pass')])
  })
})
