import { describe, expect, test } from 'vitest'
import { createPayload } from '#cli/commands/bundle/write.ts'
import { getPolicyOptions } from '#cli/config/policy-settings.ts'
import { loadTrust } from '#cli/config/trust/store.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { acceptPayload } from '#functions/policy-bundle/accept.ts'
import { getClusterPolicies } from '#shared/deployment/deployment.ts'
import { deploymentOf } from '#test/contract/deploy.ts'
import { listed, load, policyDocument, validatingDocument } from '#test/shared/policy/documents.ts'
import { configWith, ISSUED, NOW, newKey } from './policy-bundle/setup.ts'
import { createRelease, PODS } from './stale-webhooks-setup.ts'
import { documents, ONE, post, signed, useImages, world } from './validating-setup.ts'

useImages()

test.each([
  ['says no', 'false', 'rejected'],
  [
    'cannot read the cluster',
    'resource.Get("v1", "configmaps", "a", "b").data.open == "yes"',
    'inconclusive',
  ],
])(
  'the denial of a ValidatingPolicy that %s has its cause in the log',
  async (_, expression, cause) => {
    const documents = [validatingDocument({ validations: [{ expression }] })]
    const release = await createRelease(world, documents, { api: 'down' })
    await post(release, 'vpol/validate', signed)
    expect(release.lines.find(({ event }) => event === 'decision')).toMatchObject({
      verdict: 'deny',
      cause,
    })
  },
)

describe('an image policy and a ValidatingPolicy of the same name', () => {
  test('are both granted by that name', async () => {
    const deployment = await deploymentOf([...documents(), validatingDocument(ONE, 'other')])
    const { names } = getClusterPolicies(deployment, { policies: ['rule'] }, nodeHash)
    expect([[...names.ivpol], [...names.vpol]]).toEqual([['rule'], ['rule']])
  })

  test('come out of a policy bundle as they went in', async () => {
    const config = configWith({ url: 'https://policies.example.com/prod.json' }, newKey())
    const { policies } = await load([...documents(), validatingDocument(ONE, 'shop/rule')])
    const payload = createPayload({ config, policies, hash: '' }, { sequence: 1, issuedAt: ISSUED })
    const accepted = await acceptPayload(payload, config, undefined, NOW)
    expect(accepted?.deployment.policies).toEqual(policies)
  })
})

test('a policy that only changes its kind changes the policy set', async () => {
  const validationConfigurations = { mutateDigest: false, verifyDigest: false, required: false }
  const image = policyDocument(
    { matchConstraints: PODS, attestors: [], validationConfigurations },
    'rule',
  )
  const setOf = async (document: object) =>
    getClusterPolicies(await deploymentOf([document]), {}, nodeHash).policySet
  expect(await setOf(image)).not.toBe(await setOf(validatingDocument()))
})

test('ValidatingPolicies are enforced under ignoreOtherKinds', async () => {
  const { config } = await deploymentOf([policyDocument()], { ignoreOtherKinds: true })
  const options = getPolicyOptions(config, await loadTrust([], '.', NOW), NOW)
  const { policies, warnings } = await load(
    [validatingDocument(), validatingDocument({}, 'shop/rule')],
    options,
  )
  expect([policies.length > 0, listed(warnings)]).toEqual([true, []])
})
