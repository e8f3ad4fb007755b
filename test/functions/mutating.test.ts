import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { createPayload } from '#cli/commands/bundle/write.ts'
import { getPolicyOptions } from '#cli/config/policy-settings.ts'
import { loadTrust } from '#cli/config/trust/store.ts'
import { acceptPayload } from '#functions/policy-bundle/accept.ts'
import { fieldAt, objectsAt } from '#shared/json/fields.ts'
import { deploymentOf, TOKEN } from '#test/contract/deploy.ts'
import { ask } from '#test/fakes/ask.ts'
import { review } from '#test/fakes/review.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld, type World } from '#test/fakes/world.ts'
import { testVariants } from '#test/runner/variants.ts'
import { FAILING, inContainers, label, mark, mutating } from '#test/shared/engine/mutating/setup.ts'
import { matching } from '#test/shared/engine/validating/setup.ts'
import { listed, load, policyDocument } from '#test/shared/policy/documents.ts'
import { configWith, ISSUED, NOW, newKey } from './policy-bundle/setup.ts'
import {
  createRelease,
  inEnv,
  pair,
  type ReleaseOptions,
  signedBy,
  startCluster,
} from './stale-webhooks-setup.ts'

useHeldTimers()

let world: World
let signed: Awaited<ReturnType<World['push']>>
beforeAll(async () => {
  world = await createWorld()
  signed = await world.push('signed', ['release'])
  await world.push('unsigned', [])
})
afterAll(() => world.close())

const SETTINGS: Record<string, object> = {
  ignore: { failurePolicy: 'Ignore' },
  own: { webhookConfiguration: { timeoutSeconds: 5 } },
  again: { reinvocationPolicy: 'IfNeeded' },
  services: { ...matching({ resources: ['services'] }), failurePolicy: 'Ignore' },
  prod: inEnv('prod'),
  dev: inEnv('dev'),
}

/** `a b:own` stands for two policies that leave their names in the trail, beside one that pins. */
function release(words: string, options?: ReleaseOptions) {
  const policies = words.split(' ').map((word) => {
    const [key = '', setting = ''] = word.split(':')
    return mutating(key, [mark(key.replace('/', '.'))], SETTINGS[setting])
  })
  return createRelease(world, [...policies, signedBy(world, 'release', 'a')], options)
}

async function trail(functions: string, webhooks: string, options?: ReleaseOptions) {
  const create = await startCluster(
    world,
    pair(await release(functions, options), await release(webhooks, options)),
  )
  const result = await create(signed.tagged)
  return result.status?.message || fieldAt(result.object, 'metadata', 'labels', 'trail')
}

testVariants([
  ['by name, whatever their webhooks', 'e d:own c b:ignore a', 'abcde'],
  ['with the cluster-wide ones first', 'shop/a z lab/b', 'zshop.a'],
  ['where their selectors match', 'a:prod b:dev c:prod', 'ac'],
  ['again only with IfNeeded', 'a b:again c', 'abcb'],
])('policies run %s', async (_, policies, expected) => {
  expect(await trail(policies, policies)).toBe(expected)
})

describe('under stale webhooks', () => {
  const UNSURE = expect.stringContaining('might not run exactly once')

  testVariants(
    [
      ['new policies run once, in their place', 'a b c d:own e', 'b d:own', 'abcde'],
      ['a removed policy denies nothing', 'd:own', 'b d:own', 'd'],
      ['a renamed policy runs once', 'z', 'a', 'z'],
      ['a policy that is split runs whole', 'a1 a2 m:own', 'a m:own', 'a1a2m'],
      ['a policy that moves to a webhook of its own runs once', 'a b:own c', 'a b c', 'abc'],
      ['namespaced policies run once', 'z shop/a shop/b', 'z shop/b', 'zshop.ashop.b'],
      ['selectors still hold', 'a:prod b:dev c d', 'a:prod b:dev c', 'acd'],
      ['a rename past another webhook is denied', 'm:services z', 'a m:services', UNSURE],
      ['a policy that may no longer run twice is denied', 'a', 'a:again', UNSURE],
      [
        'a selector that nobody can decide is denied',
        'a:dev',
        'a',
        expect.stringContaining('failed to execute matching'),
      ],
    ],
    (_, at) => at === 0 || at >= 7,
  )('%s', async (_, functions, webhooks, expected) => {
    expect(await trail(functions, webhooks)).toEqual(expected)
  })

  test.each([
    ['runs only what is named', 'a b', 'b', 'b'],
    ['denies for an unknown name', 'b', 'b c', expect.stringContaining('no such policy loaded')],
  ])('a URL without hashes %s', async (_, functions, webhooks, expected) => {
    expect(await trail(functions, webhooks, { withoutHashes: true })).toEqual(expected)
  })
})

test('the image is verified and pinned under the name that a policy gives it', async () => {
  const { host } = world.registry
  const rewrite = mutating('z', [inContainers(`image: c.image.replace('origin.test', '${host}')`)])
  const own = await createRelease(world, [rewrite, signedBy(world, 'release', 'a')])
  const create = await startCluster(world, pair(own, own))
  const written = signed.tagged.replace(host, 'origin.test')
  expect(objectsAt((await create(written)).object, 'spec', 'containers')).toMatchObject([
    { image: signed.pinned },
  ])
  expect(own.lines.filter(({ event }) => event === 'decision')).toMatchObject([
    {
      scope: 'mpol',
      policies: [{ policy: 'z', kind: 'MutatingPolicy', mutated: true }],
      mutations: 1,
    },
    { scope: 'ivpol', pinned: 1 },
    { phase: 'validate', seal: 'open' },
  ])
  expect((await create(written.replace('signed', 'unsigned'))).status?.message).toContain(
    'not signed',
  )
})

async function post(documents: object[], route: string, changes = {}, options?: ReleaseOptions) {
  const { app, lines } = await createRelease(world, documents, options)
  const init = {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(review(changes)),
  }
  const answer = await ask(app, `https://admission.example.com/v1/prod/${TOKEN}/${route}`, init, {})
  return answer.status === 200
    ? { ...JSON.parse(await answer.text()).response, line: lines[0] }
    : answer.status
}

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

test.each([
  ['denies under Fail', 'a', { allowed: false }],
  ['denies if one policy says Fail', 'a/b', { allowed: false }],
  [
    'admits with a warning under Ignore',
    'b',
    { allowed: true, warnings: [expect.stringContaining('Policy b not applied')] },
  ],
])('a review that cannot be evaluated %s', async (_, names, expected) => {
  const documents = [mutating('a', [mark('a')]), mutating('b', [mark('b')], SETTINGS.ignore)]
  expect(await post(documents, `mpol/mutate/${names}`, { kind: 1 })).toMatchObject(expected)
})

test('validate neither serves nor runs a MutatingPolicy', async () => {
  const documents = [mutating('a', [FAILING])]
  expect(await post(documents, 'mpol/validate')).toBe(404)
  expect(await post(documents, 'vpol/validate')).toMatchObject({
    allowed: true,
    line: { policies: [] },
  })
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
