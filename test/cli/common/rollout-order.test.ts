import { expect, test } from 'vitest'
import { describeRolloutOrder } from '#cli/common/rollout-order.ts'
import { deploymentOf } from '#test/contract/deploy.ts'
import { POD_RULE, policyDocument } from '#test/shared/policy/documents.ts'

const SEALED = { outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] }, onMissing: 'deny' } }
const BY_LABEL = {
  matchConstraints: { resourceRules: [POD_RULE], namespaceSelector: { matchLabels: { a: 'b' } } },
}
const API = { api: { server: 'https://kubernetes.example', tokenEnv: 'KUBERNETES' } }
const ANY_ORDER =
  /^Deploy this, then run `countersign sync`\. If only policies changed, you can also sync first \S+\n$/

test.each([
  ['allows either order', {}, {}, {}, ANY_ORDER],
  ['warns of onMissing: deny', {}, SEALED, {}, /signed images can be denied/],
  ['warns of label selectors', BY_LABEL, {}, {}, /without `api` in the config: prod\./],
  ['does not where the cluster can be asked', BY_LABEL, {}, API, ANY_ORDER],
])('the advice after a build %s', async (_, spec, members, cluster, expected) => {
  const deployment = await deploymentOf([policyDocument(spec)], members, cluster)
  expect(describeRolloutOrder(deployment)).toMatch(expected)
})
