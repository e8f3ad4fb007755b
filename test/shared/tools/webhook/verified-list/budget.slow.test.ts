import { expect, test } from 'vitest'
import { toWebhookOptions } from '#shared/tools/webhook/cluster-options.ts'
import { estimateCompileMs, MAX_COMPILE_MS } from '#shared/tools/webhook/compile-time.ts'
import { generateWebhooks } from '#shared/tools/webhook/generate.ts'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import { exception, named, rule } from './passing/documents.ts'
import { imagePolicy, subjectOf } from './setup.ts'

const times = <T>(count: number, make: (at: number) => T) =>
  Array.from({ length: count }, (_, at) => make(at))

/** The estimate for 2,400 comparisons is over a third of the budget. It grows with their square. */
const compare = (count: number) => times(count, (at) => `${at}==0`).join('||')

const NO_AUTOGEN = { autogen: { podControllers: { controllers: ['none'] } } }

/** A policy with a webhook of its own. */
const alone = (expression: string, key: string, spec: object = {}) =>
  rule(expression, { ...NO_AUTOGEN, webhookConfiguration: { timeoutSeconds: 5 }, ...spec }, key)

const slow = (key: string) => alone(compare(2400), key)
const long = (key: string) => alone(`request.name != '${'a'.repeat(90_000)}'`, key)

async function generate(documents: object[]) {
  const subject = await subjectOf(documents)
  const { deployment, cluster, hash } = subject
  const target = { kind: 'url', base: 'https://a' } as const
  const options = toWebhookOptions(deployment, cluster, hash, { target })
  const { validating, notes, errors } = await generateWebhooks(deployment.policies, options)
  const { obstacles, passing } = await findVerifiedLists(subject)
  const conditions = validating.webhooks.flatMap(({ matchConditions = [] }) => matchConditions)
  return {
    notes,
    errors,
    passing,
    blocking: obstacles.map(({ policy, reason }) => `${policy.name} ${reason}`),
    asking: conditions.filter(({ expression }) => expression.includes('authorizer')).length,
    ms: conditions.reduce((sum, { expression }) => sum + estimateCompileMs(expression), 0),
  }
}

/** A policy that needs no list, with a match condition that is slow to compile. */
const withSlowCondition = (key: string, count = 2400) =>
  alone('true', key, { ...named('matchConditions', compare(count)), failurePolicy: 'Ignore' })

// biome-ignore format: one row per line
testVariants<[string, object[], string[], number]>([
  ['policies that fit', [slow('a'), slow('b')], [], 2],
  ['all from the first that is too slow', [slow('a'), slow('b'), slow('c'), alone('true', 'd')], ['c budget', 'd budget'], 2],
  ['the same after one more exception', [slow('a'), slow('b'), slow('c'), alone('true', 'd'), exception('true', {}, 'a')], ['c budget', 'd budget'], 2],
  ["a namespaced policy before the cluster's", [slow('shop/a'), slow('b'), slow('c')], ['a budget'], 2],
  ['ValidatingPolicies before image policies', [slow('a'), slow('b'), slow('c'), imagePolicy({}, 'z')], ['c budget'], 3],
  ['a policy that is too slow by itself, and no other', [alone(compare(3000), 'a'), slow('b')], ['a validating-policy'], 1],
  ['what does not fit beside the match conditions of others', [withSlowCondition('x'), slow('a'), slow('b')], ['b budget'], 1],
  ['what does not fit into etcd', [...'abcdefghi'].map(long), ['i budget'], 8],
], (_, at) => at === 1 || at === 7)('the budget of a configuration leaves out %s', async (_, documents, blocking, asking) => {
  const found = await generate(documents)
  expect(found).toMatchObject({ blocking, asking, errors: [] })
  expect(found.ms).toBeLessThan(MAX_COMPILE_MS)
})

testVariants([
  ['notes', 1],
  ['errors', 3],
] as const)("the policies' own slow conditions are among the %s", async (level, count) => {
  const policies = times(count, (at) => withSlowCondition(`p${at}`, 4500))
  const found = await generate([...policies, imagePolicy({}, 'z')])
  expect(found).toMatchObject({ blocking: ['z budget'], asking: 0 })
  expect(found[level]).toContainEqual({
    path: 'ValidatingWebhookConfiguration',
    message: expect.stringMatching(/may take an API server \d+ seconds to compile.*: shorten/),
  })
})

test('trials take no budget from a policy that denies', async () => {
  const spec = {
    validationActions: ['Audit'],
    failurePolicy: 'Ignore',
    webhookConfiguration: { timeoutSeconds: 1 },
  }
  const trials = times(40, (at) => imagePolicy(spec, `trial-${at}`))
  const found = await generate([...[...'abcdefgh'].map(long), ...trials])
  expect(found).toMatchObject({ blocking: [], errors: [] })
  expect(found.asking).toBeLessThan(8 + trials.length)
})

test('policies that are slow together get a webhook each, and keep their common hash', async () => {
  const { passing, asking } = await generate(
    [...'ab'].map((key, at) => rule(compare(1300 + at), NO_AUTOGEN, key)),
  )
  expect([asking, new Set(passing.map(({ hash }) => hash)).size]).toEqual([2, 1])
})

test(
  'a policy with 300 exceptions qualifies, and compiles within a second',
  FULL_ONLY,
  async () => {
    const exceptions = times(300, (at) => {
      const isApp = `object.metadata.?labels[?'app'].orValue('') == 'app-${at}'`
      return exception(`request.namespace == 'team-${at}' && ${isApp}`, {}, 'p', `e${at}`)
    })
    const { blocking, ms } = await generate([rule('!has(object.spec.hostPID)'), ...exceptions])
    expect(blocking).toEqual([])
    expect(ms).toBeLessThan(1000)
  },
)
