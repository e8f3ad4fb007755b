import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { chooseNames, chooseVariable } from '#cli/commands/clusters/add/names.ts'
import { CLUSTER_NAME } from '#cli/config/schema/cluster.ts'

const arn = (region: string, account: number) => `arn:aws:eks:${region}:${account}:cluster/Prod_EU`

test.each([
  [[arn('eu-west-1', 111)], [], ['prod-eu']],
  [['ada@shop.eu-west-1.eksctl.io'], [], ['shop']],
  [['gke_acme-123_europe-west1-b_shop'], [], ['shop']],
  [['default/api-shop-example-com:6443/kube:admin'], [], ['shop-example-com']],
  [['kubernetes-admin@kubernetes', 'kind-lab', '___'], [], ['kubernetes', 'kind-lab', 'cluster']],
  [[arn('eu-west-1', 111), arn('eu-west-2', 111)], [], ['prod-eu-eu-west-1', 'prod-eu-eu-west-2']],
  [[arn('eu-west-1', 111), arn('eu-west-1', 222)], [], ['prod-eu-111', 'prod-eu-222']],
  [[arn('eu-west-1', 111), 'prod-eu'], [], ['prod-eu-eu-west-1', 'prod-eu']],
  [
    [arn('eu-west-1', 111), 'lab'],
    ['prod-eu', 'lab'],
    ['prod-eu-eu-west-1', 'lab-2'],
  ],
])('the contexts %j, beside %j, are named %j', (contexts, taken, names) => {
  expect(chooseNames(contexts, taken)).toEqual(names)
})

test('any contexts get valid names that differ', async () => {
  const context = fc.oneof(
    fc.string({ unit: 'grapheme', maxLength: 90 }),
    fc.stringMatching(/^[aA_@.]{1,70}$/),
  )
  const property = fc.property(fc.uniqueArray(context), (contexts) => {
    const names = chooseNames(contexts, ['a'])
    for (const name of names) CLUSTER_NAME.parse(name)
    expect(new Set([...names, 'a']).size).toBe(contexts.length + 1)
  })
  await fc.assert(property)
})

test.each([
  ['prod-eu', [], 'PROD_EU_PULL_SECRETS_TOKEN'],
  ['prod.eu', ['PROD_EU_PULL_SECRETS_TOKEN'], 'PROD_EU_PULL_SECRETS_TOKEN_2'],
  ['1st', [], 'CLUSTER_1ST_PULL_SECRETS_TOKEN'],
  ['aws', [], 'CLUSTER_AWS_PULL_SECRETS_TOKEN'],
])('cluster %s, beside %j, gets the variable %s', (cluster, taken, variable) => {
  expect(chooseVariable(cluster, 'pull-secrets', taken)).toBe(variable)
})
