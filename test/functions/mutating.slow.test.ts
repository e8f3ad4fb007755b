import { describe, expect, test } from 'vitest'
import { createPayload } from '#cli/commands/bundle/write.ts'
import { getPolicyOptions } from '#cli/config/policy-settings.ts'
import { loadTrust } from '#cli/config/trust/store.ts'
import { acceptPayload } from '#functions/policy-bundle/accept.ts'
import { deploymentOf } from '#test/contract/deploy.ts'
import { testVariants } from '#test/runner/variants.ts'
import { label, mark, mutating } from '#test/shared/engine/mutating/setup.ts'
import { listed, load, policyDocument } from '#test/shared/policy/documents.ts'
import { post, SETTINGS, trail, useImages } from './mutating-setup.ts'
import { configWith, ISSUED, NOW, newKey } from './policy-bundle/setup.ts'

useImages()

testVariants([
  ['by name, whatever their webhooks', 'e d:own c b:ignore a', 'abcde'],
  ['with the cluster-wide ones first', 'shop/a z lab/b', 'zshop.a'],
  ['where their selectors match', 'a:prod b:dev c:prod', 'ac'],
  ['again only with IfNeeded', 'a b:again c', 'abcb'],
])('policies run %s', async (_, policies, expected) => {
  expect(await trail(policies, policies)).toBe(expected)
})

describe('under stale webhooks', () => {
  test.each([
    ['runs only what is named', 'a b', 'b', 'b'],
    ['denies for an unknown name', 'b', 'b c', expect.stringContaining('no such policy loaded')],
  ])('a URL without hashes %s', async (_, functions, webhooks, expected) => {
    expect(await trail(functions, webhooks, { withoutHashes: true })).toEqual(expected)
  })
})

const READS = mutating('a', [
  label('env', "string(resource.Get('v1', 'namespaces', '', 'shop').metadata.labels.env)"),
])

test.each([
  [
    'is applied',
    'up',
    { patch: btoa('[{"op":"add","path":"/metadata/labels","value":{"env":"prod"}}]') },
  ],
  [
    'denies as inconclusive while the cluster refuses',
    'down',
    { allowed: false, line: { cause: 'inconclusive' } },
  ],
] as const)('a lookup %s', async (_, api, expected) => {
  expect(await post([READS], 'mpol/mutate/a', {}, { api })).toMatchObject(expected)
})

test('MutatingPolicies come out of a policy bundle as they went in', async () => {
  const config = configWith({ url: 'https://policies.example.com/prod.json' }, newKey())
  const spec = { ...SETTINGS.again, evaluation: { useServerSideApply: true } }
  const { policies } = await load([
    mutating('a', [mark('a')], spec),
    mutating('shop/a', [mark('a')]),
  ])
  const payload = createPayload({ config, policies, hash: '' }, { sequence: 1, issuedAt: ISSUED })
  expect(policies).toHaveLength(6)
  expect((await acceptPayload(payload, config, undefined, NOW))?.deployment.policies).toEqual(
    policies,
  )
})

test('MutatingPolicies are applied under ignoreOtherKinds', async () => {
  const { config } = await deploymentOf([policyDocument()], { ignoreOtherKinds: true })
  const options = getPolicyOptions(config, await loadTrust([], '.', NOW), NOW)
  const { policies, warnings } = await load([mutating('a', [mark('a')])], options)
  expect([policies.length > 0, listed(warnings)]).toEqual([true, []])
})
