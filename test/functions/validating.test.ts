import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { createPayload } from '#cli/commands/bundle/write.ts'
import { getPolicyOptions } from '#cli/config/policy-settings.ts'
import { loadTrust } from '#cli/config/trust/store.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { acceptPayload } from '#functions/policy-bundle/accept.ts'
import { getClusterPolicies } from '#shared/deployment/deployment.ts'
import { formatUrlHashes } from '#shared/policy/url-hashes.ts'
import { deploymentOf, TOKEN } from '#test/contract/deploy.ts'
import { ask } from '#test/fakes/ask.ts'
import { withoutSummaries } from '#test/fakes/denial.ts'
import { pod, review } from '#test/fakes/review.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld, type World } from '#test/fakes/world.ts'
import { listed, load, policyDocument, validatingDocument } from '#test/shared/policy/documents.ts'
import { configWith, ISSUED, NOW, newKey } from './policy-bundle/setup.ts'
import { createRelease, PODS, type Release, signedBy } from './stale-webhooks-setup.ts'

useHeldTimers()

let world: World
let signed: string
let unsigned: string
beforeAll(async () => {
  world = await createWorld()
  signed = (await world.push('signed', ['release'])).pinned
  unsigned = (await world.push('unsigned', [])).pinned
})
afterAll(() => world.close())

const ONE = {
  validations: [{ expression: 'size(object.spec.containers) == 1', message: 'not one' }],
}
const NOT_ONE = 'Policy rule failed: not one'
const NOT_SIGNED = 'Policy rule failed: not signed by release'

/** The HTTP status if it is not 200, or else what the review's response says. */
async function post(
  { app }: Release,
  route: string,
  ...images: string[]
): Promise<string | number> {
  const body = JSON.stringify(review({ object: pod(...images) }))
  const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body }
  const answer = await ask(app, `https://admission.example.com/v1/prod/${TOKEN}/${route}`, init, {})
  if (answer.status !== 200) return answer.status
  const { response } = JSON.parse(await answer.text())
  return response.allowed ? 'admitted' : withoutSummaries(response.status.message)
}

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
  const documents = () => [signedBy(world, 'release', 'rule'), validatingDocument(ONE)]

  test('answer on their own routes, and mutate has none for the latter', async () => {
    const release = await createRelease(world, documents())
    const { policySet } = getClusterPolicies(release.deployment, {}, nodeHash)
    const rule = `rule/${formatUrlHashes({ policySet, selector: '', labelWebhooks: '' })}`
    expect(await post(release, `vpol/validate/${rule}`, unsigned, unsigned)).toBe(NOT_ONE)
    expect(await post(release, 'vpol/validate', unsigned)).toBe('admitted')
    expect(await post(release, `ivpol/validate/${rule}`, unsigned, unsigned)).toBe(NOT_SIGNED)
    expect(await post(release, 'vpol/mutate', signed)).toBe(404)
  })

  test.each(['ivpol', 'nivpol', 'vpol', 'nvpol'])(
    'are both evaluated for a stale %s webhook',
    async (scope) => {
      const release = await createRelease(world, documents())
      const route = `${scope}/validate/gone`
      expect(await post(release, route, signed)).toBe('admitted')
      expect(await post(release, route, unsigned)).toBe(NOT_SIGNED)
      expect(await post(release, route, signed, signed)).toBe(NOT_ONE)
      expect(await post(release, route, unsigned, signed)).toBe(`${NOT_SIGNED}; ${NOT_ONE}`)
    },
  )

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

test('a stale webhook evaluates the ValidatingPolicies of the namespace, and no others', async () => {
  const never = { validations: [{ expression: 'false' }] }
  const release = await createRelease(world, [
    validatingDocument(ONE, 'shop/rule'),
    validatingDocument(never, 'lab/rule'),
  ])
  expect(await post(release, 'ivpol/validate/gone', signed)).toBe('admitted')
  expect(await post(release, 'ivpol/validate/gone', signed, signed)).toBe(NOT_ONE)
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

test('image reviews need an image policy, and pass over the others', async () => {
  const reading = validatingDocument({
    validations: [{ expression: "request.userInfo.username != ''" }],
  })
  const reviewing = (documents: object[]) => deploymentOf(documents, {}, { imageReview: {} })
  await expect(reviewing([reading])).rejects.toThrow('none of its policies matches Pod creation')
  await expect(reviewing([reading, signedBy(world, 'release', 'rule')])).resolves.toBeDefined()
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
