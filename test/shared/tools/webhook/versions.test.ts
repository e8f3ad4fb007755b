import { describe, expect, test } from 'vitest'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import { findGaps } from '#shared/tools/webhook/gaps.ts'
import { listNeededWebhooks } from '#shared/tools/webhook/generate.ts'
import { readReach } from '#shared/tools/webhook/reach.ts'
import { generated, OPTIONS } from './generate-setup.ts'
import { compiled, policyDocument } from './policies.ts'

/** A rule from `group/versions/resource`, and the names that follow it. */
function toRule(text: string) {
  const [path = '', ...names] = text.split(' ')
  const [group, versions = '', resource] = path.split('/')
  const rule = { apiGroups: [group], apiVersions: versions.split(','), operations: ['CREATE'] }
  return { ...rule, resources: [resource], ...(names.length > 0 && { resourceNames: names }) }
}

function toPolicy(rules: string[], excluded: string[] = [], more: object = {}) {
  const [resourceRules, excludeResourceRules] = [rules.map(toRule), excluded.map(toRule)]
  const matchConstraints = { resourceRules, excludeResourceRules, ...more }
  return { isValidating: true, spec: { matchConstraints } }
}

const AUTOSCALERS = 'autoscaling/v2/horizontalpodautoscalers'
const widgets = (versions: string) => `example.com/${versions}/widgets`

describe('the rules with resourceNames of a ValidatingPolicy', () => {
  // biome-ignore format: one row per line
  test.each<[string, string[], number]>([
    ['would keep autoscalers from being converted', [AUTOSCALERS, '*/*/* legacy'], 2],
    ['would keep Events from being converted', ['/v1/events', 'events.k8s.io/v1/events legacy'], 2],
    ['would keep a custom resource from being converted', [widgets('v1'), `${widgets('*')} legacy`], 2],
    ['overlap only in a resource with one version', ['/v1/configmaps', '*/*/* legacy'], 1],
    ['name a version that the other rule has too', ['autoscaling/v1,v2/*', '*/v1/* legacy'], 1],
  ])('that %s get as many webhooks as they need', async (_, rules, count) => {
    const policy = toPolicy(rules)
    const { validating } = await generated([policy])
    expect(validating).toHaveLength(count)
    const applied = validating.map((each) => readReach(JSON.parse(JSON.stringify(each))))
    for (const { webhook } of await listNeededWebhooks(await compiled(policy), OPTIONS))
      expect(findGaps(webhook, applied)).toEqual({ unsent: [], weaker: [] })
  })
})

describe('rules whose meaning depends on the versions that a cluster serves', () => {
  async function listErrors(policy: object): Promise<string[]> {
    const text = JSON.stringify(policyDocument(policy))
    return (await loadPolicies([{ name: 'a.yaml', text }])).errors.map(({ message }) => message)
  }

  const EXCLUSION = 'write apiVersions: ["*"]'
  const NAMES = 'move this rule into a policy of its own'

  // biome-ignore format: one row per line
  test.each<[string, object, string]>([
    ['an excluded version of a custom resource', toPolicy(['*/*/*'], [widgets('v1')]), EXCLUSION],
    ['an excluded version of everything', toPolicy(['*/*/*'], ['*/v1alpha1/*']), EXCLUSION],
    ['an excluded version of a resource that has betas', toPolicy(['*/*/*'], ['resource.k8s.io/v1/resourceclaims']), EXCLUSION],
    ['two rules with other names and versions', toPolicy([`${AUTOSCALERS} web`, '*/*/* legacy']), NAMES],
    ['a named rule beside a third version', toPolicy([widgets('v1'), `${widgets('v2')} legacy`]), NAMES],
    ['a named rule that hides a version of an image policy', { ...toPolicy([widgets('v1'), '*/*/* legacy']), isValidating: false }, NAMES],
    ['two versions in another order than that of the webhook', toPolicy([widgets('v2'), widgets('v1')]), 'Move this rule before that one'],
  ])('are refused: %s', async (_, policy, advice) => {
    expect(await listErrors(policy)).toEqual([expect.stringContaining(advice)])
  })

  // biome-ignore format: one row per line
  test.each<[string, object]>([
    ['all versions are excluded', toPolicy(['*/*/*'], [widgets('*')])],
    ['the excluded version is the only one that matches', toPolicy([widgets('v1')], [`${widgets('v1')} legacy`])],
    ['every cluster serves the same versions', toPolicy(['*/*/*'], [AUTOSCALERS, '/v1/*', 'apps/v1/deployments', '*/v1/secrets'])],
    ['nothing is converted', toPolicy(['*/*/*'], [widgets('v1')], { matchPolicy: 'Exact' })],
    ['the rules are in the order of the webhook', toPolicy([widgets('v1'), widgets('v2')])],
  ])('are not those where %s', async (_, policy) => {
    expect(await listErrors(policy)).toEqual([])
  })
})
