import { describe, expect, test } from 'vitest'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { METRICS_NAMESPACE } from '#functions/middleware/metrics.ts'
import { admitted } from '#shared/admission/response.ts'
import { createDeployment } from '#shared/deployment/create.ts'
import { getClusterPolicies } from '#shared/deployment/deployment.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { BASE, configOf, NOW, setUp } from './tenants-setup.ts'

describe('policy sets', () => {
  const policy = (name: string, hash: string, exceptions: string[] = []) =>
    ({
      kind: 'ImageValidatingPolicy',
      name,
      hash,
      exceptions: exceptions.map((each) => ({ name: each })),
    }) as unknown as CompiledPolicy
  const policies = [policy('a', '1', ['shop/let']), policy('b', '2')]
  const setOf = (cluster: object, all = policies) =>
    getClusterPolicies({ policies: all }, cluster, nodeHash).policySet

  test('are the same for the same policies in any order, and others for anything that is different', () => {
    expect(setOf({})).toMatch(/^[0-9a-f]{12}$/)
    expect(setOf({}, policies.toReversed())).toBe(setOf({}))
    expect(setOf({ policies: ['a', 'b'] })).toBe(setOf({}))
    const sets = [
      setOf({}),
      setOf({ policies: ['a'] }),
      setOf({ exceptions: [] }),
      setOf({ exceptions: ['shop/let'] }),
      setOf({}, [policy('a', '3'), policy('b', '2')]),
    ]
    expect(new Set(sets).size).toBe(sets.length)
  })

  test('an exception that no policy knows is an error of the config', async () => {
    const outside = policies.map((each) => ({
      ...each,
      matchConditions: [],
      validations: [],
      variables: [],
      matchConstraints: { resourceRules: [] },
    }))
    const config = configOf({ ...BASE, name: 'prod', exceptions: ['shop/let', 'shop/lett'] })
    await expect(
      createDeployment(config, outside as unknown as CompiledPolicy[]),
    ).rejects.toMatchObject({
      code: 'CONFIG_INVALID',
      errors: [
        {
          path: 'clusters[0].exceptions[1]',
          message:
            'no exception "shop/lett" refers to a loaded policy; available exceptions: shop/let',
        },
      ],
    })
  })

  test('the exceptions of a cluster reach the engine, and those of another do not', async () => {
    const { post, calls } = setUp([
      { ...BASE, name: 'one', exceptions: ['shop/let'] },
      { ...BASE, name: 'all' },
    ])
    await post('one')
    await post('all')
    expect(calls.map(({ exceptions }) => exceptions && [...exceptions])).toEqual([
      ['shop/let'],
      undefined,
    ])
  })
})

describe('metrics', () => {
  const clusters = [{ ...BASE, name: 'prod' }]
  const decision = () =>
    admitted({ record: { seal: 'open', calls: { registry: 3, kms: 1, cacheHits: 0 } } })

  test('are in the line of the decision, each at its top, where the platform reads them', async () => {
    const { post, lines } = setUp(clusters, decision, { metrics: true })
    await post('prod')
    const [line = {}] = lines
    expect(line).toMatchObject({
      cluster: 'prod',
      phase: 'validate',
      verdict: 'allow',
      reviews: 1,
      ms: 0,
      registryCalls: 3,
      kmsCalls: 1,
      sealUsed: 1,
      faults: 0,
    })
    const { Timestamp, CloudWatchMetrics } = line._aws as {
      Timestamp: number
      CloudWatchMetrics: {
        Namespace: string
        Dimensions: string[][]
        Metrics: { Name: string }[]
      }[]
    }
    expect(Timestamp).toBe(NOW)
    expect(CloudWatchMetrics).toMatchObject([
      { Namespace: METRICS_NAMESPACE, Dimensions: [['cluster', 'phase', 'verdict']] },
    ])
    const [{ Metrics, Dimensions } = { Metrics: [], Dimensions: [] }] = CloudWatchMetrics
    for (const { Name } of Metrics) expect(line[Name]).toBeTypeOf('number')
    for (const name of Dimensions.flat()) expect(line[name]).toBeTypeOf('string')
  })

  test('count errors, and a decision that no engine made', async () => {
    const fail = () => Promise.reject(new AdmissionError('KMS_UNAVAILABLE', 'KMS is away'))
    const { post, lines } = setUp(clusters, fail, { metrics: true })
    await post('prod')
    expect(lines).toMatchObject([{ verdict: 'deny', faults: 1, registryCalls: 0, sealUsed: 0 }])
  })

  test('are not there anywhere else', async () => {
    const { post, lines } = setUp(clusters, decision)
    await post('prod')
    expect(lines[0]).not.toHaveProperty('_aws')
  })
})
