import { describe, expect, test } from 'vitest'
import { LAST_APPLIED } from '#shared/tools/apiserver/merge/last-applied.ts'
import { object } from '../objects.ts'
import { binding, policy, scanned, yamlOf } from '../scanned.ts'

describe('verdicts', () => {
  test.each([
    ['a message', { stringData: { key: 'hunter2-hunter2' } }, "'found ' + object.data.key"],
    ['a decoding error', { data: { key: 73_104_955 } }, "'none'"],
  ])('%s does not give away the value of a Secret', async (_, body, messageExpression) => {
    const rule = policy('p', [], { validations: [{ expression: 'false', messageExpression }] })
    const report = await scanned(yamlOf(object('Secret', 'web', body)), [rule])
    expect(report.exitCode).toBe(1)
    expect(JSON.stringify(report)).not.toMatch(/hunter2|aHVudGVy|73104955/)
  })

  const stringData = { key: 'hunter2-hunter2' }
  const annotations = { [LAST_APPLIED]: JSON.stringify({ stringData }) }
  const quoting = (value: string) => ({
    validations: [{ expression: 'false', messageExpression: `string(${value})` }],
  })
  const failingOn = (value: string) =>
    policy('p', `{'a': true}[${value}]`, { failurePolicy: 'Ignore' })
  const withUrl = (url: string) => object('ConfigMap', 'web', { data: { url } })
  const paramRef = { name: 'login', namespace: 'shop', parameterNotFoundAction: 'Deny' }

  test.each<[string, object, object[]]>([
    ['an ignored error', object('Secret', 'web', { stringData }), [failingOn('object.data.key')]],
    [
      'an ignored error with a token',
      withUrl('https://a.test/v1/prod/hunter2/ivpol/validate'),
      [failingOn('object.data.url')],
    ],
    [
      "a URL's login and query",
      withUrl('https://me:hunter2@a.test/?ref=a&private_token=hunter2'),
      [policy('p', [], quoting('object.data.url'))],
    ],
    [
      "kubectl's copy of a Secret",
      object('Secret', 'web', { metadata: { name: 'web', annotations } }),
      [policy('p', [], quoting(`object.metadata.annotations['${LAST_APPLIED}']`))],
    ],
    [
      'a Secret that is a param',
      withUrl('a'),
      [
        policy('p', [], {
          ...quoting('params.data.key'),
          paramKind: { apiVersion: 'v1', kind: 'Secret' },
        }),
        binding('p', { paramRef }),
        object('Secret', 'login', { metadata: { name: 'login', namespace: 'shop' }, stringData }),
      ],
    ],
  ])('the report hides %s', async (_, manifest, policies) => {
    const report = JSON.stringify(await scanned(yamlOf(manifest), policies))
    expect(report).toContain('(hidden)')
    expect(report).not.toMatch(/hunter2|aHVudGVy/)
  })

  test("a message does not give away the token in a webhook's URL", async () => {
    const data = { url: 'https://a.test/v1/prod/hunter2/ivpol/validate' }
    const validations = [{ expression: 'false', messageExpression: "'at ' + object.data.url" }]
    const report = await scanned(yamlOf(object('ConfigMap', 'web', { data })), [
      policy('p', [], { validations }),
    ])
    expect(JSON.stringify(report)).toContain('/v1/prod/(hidden)/ivpol')
    expect(JSON.stringify(report)).not.toContain('hunter2')
  })
})
