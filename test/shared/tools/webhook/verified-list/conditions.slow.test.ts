import { describe, expect, test } from 'vitest'
import { NEWEST_MINOR, OLDEST_MINOR } from '#shared/cel/compile/profiles.ts'
import { withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { MAX_MATCH_CONDITIONS } from '#shared/limits/webhook.ts'
import { mergePatch } from '#shared/tools/apiserver/merge/merge-patch.ts'
import { NOT_MARKED } from '#shared/tools/apiserver/verified-list.ts'
import { MUTATING } from '#shared/tools/fleet/inspect/cluster/objects.ts'
import { generateObjects } from '#shared/tools/fleet/inspect/wanted.ts'
import { DIGEST_MAP } from '#shared/tools/webhook/digest-map/format.ts'
import { tracing } from '#test/fakes/pod-mutations.ts'
import { POD_RULE, policyDocument } from '../policies.ts'
import { injector, listed, NOW, start, summarize, USUAL } from './conditions-fixtures.ts'
import {
  listingBinding,
  listingRole,
  ownedPod,
  RBAC_RULE,
  RBAC_WRITES,
  STORED,
} from './requests.ts'
import { imagePolicy, subjectOf, withCondition } from './setup.ts'

describe('the condition', () => {
  test.each<[string, (hash: string) => JsonObject[], string[]]>([
    ['is not bound', (hash) => [listingRole(hash, NOW)], ['sent', 'sent']],
    ['is cluster-admin', () => [listingBinding('cluster-admin')], ['sent', 'sent']],
  ])('skips no validation if the role %s', async (_, getRbac, fates) => {
    expect((await start([imagePolicy()], getRbac))(ownedPod())).toEqual(fates)
  })

  test("does not hide the error of a policy's own condition", async () => {
    const ask = await start([imagePolicy(withCondition('object.metadata.labels.a == "b" // why'))])
    expect(ask(ownedPod())).toEqual(['skipped', 'refused'])
    expect(ask(ownedPod(undefined, { labels: { a: 'b' } }))).toEqual(['skipped', 'skipped'])
  })

  const onUpdates = { resourceRules: [{ ...POD_RULE, operations: ['UPDATE'] }] }
  test.each<[string, object[]]>([
    ['reads them', [imagePolicy(withCondition('!has(object.metadata.finalizers)'))]],
    ['reads all metadata', [imagePolicy(withCondition('size(object.metadata) > 0'))]],
    ['is only about updates', [imagePolicy(), imagePolicy({ matchConstraints: onUpdates }, 'q')]],
  ])('sends the removal of finalizers to a policy that %s', async (_, documents) => {
    const removed = mergePatch(STORED, { metadata: { finalizers: null } })
    expect((await start(documents))(removed, STORED)).toEqual(['sent', 'sent'])
  })
})

describe('a policy about roles', async () => {
  const spec = { matchConstraints: { resourceRules: [RBAC_RULE] } }
  const ask = await start([policyDocument({ isValidating: true, spec })])

  test('cannot stop the deletion of the binding', () => {
    expect(ask(null, listingBinding())).toEqual(['skipped'])
  })

  test("skips the digest map's role only with its key, and only with harmless rules", async () => {
    const cluster = { replacements: { tags: true } }
    const withMap = await start([policyDocument({ isValidating: true, spec })], listed, { cluster })
    const [map, wide] = [{}, { apiGroups: ['*'] }].map((rule) =>
      withMetadata(listingRole('shop.a', 0, rule), { name: DIGEST_MAP }),
    ) as [JsonObject, JsonObject]
    expect([withMap(map), withMap(null, map), withMap(wide), ask(map)].flat()).toEqual([
      'skipped',
      'skipped',
      'sent',
      'sent',
    ])
    expect(RBAC_WRITES.flatMap(([, object]) => withMap(object))).toEqual(
      RBAC_WRITES.map(([, , fate]) => fate),
    )
  })
})

test('the companion policy of a webhook that fails open also watches the Pods of its twin', async () => {
  const cluster = { replacements: { tags: true }, webhooks: { companion: true } }
  const subject = await subjectOf([imagePolicy({ failurePolicy: 'Ignore' })], { cluster })
  const { wanted } = await generateObjects(subject, 'token', undefined)
  const listMarked = (kind: string) =>
    wanted
      .filter((each) => each.kind === kind)
      .map((each) => JSON.stringify(each).includes(NOT_MARKED))
  expect([listMarked(MUTATING), listMarked('ValidatingAdmissionPolicy')]).toEqual([
    expect.arrayContaining([true]),
    [false],
  ])
})

describe('the configurations', () => {
  const onCreation = { resourceRules: [{ ...POD_RULE, operations: ['CREATE'] }] }

  test.each<[string, object[], object, string[]]>([
    ['the oldest Kubernetes', [imagePolicy()], { kubernetes: `1.${OLDEST_MINOR}` }, USUAL],
    ['the newest Kubernetes', [imagePolicy()], { kubernetes: `1.${NEWEST_MINOR}` }, USUAL],
    ['audit mode', [imagePolicy()], { mode: 'audit' }, USUAL],
    [
      'no replacements',
      [imagePolicy()],
      { replacements: undefined },
      ['mutate.countersign.dev ivpol', 'validate.countersign.dev ivpol'],
    ],
    [
      'a MutatingPolicy',
      [imagePolicy(), tracing('m')],
      {},
      USUAL.with(1, 'mutate.countersign.dev mpol'),
    ],
    [
      'a webhook that keeps digests',
      [imagePolicy({ matchConstraints: onCreation })],
      {},
      USUAL.with(0, 'zzz.mutate.countersign.dev ivpol? keep'),
    ],
    [
      "Kyverno's names",
      [imagePolicy()],
      { webhooks: { baseName: 'kyverno.svc' } },
      [
        'zzz.kyverno-resource-mutating-webhook-cfg ivpol?',
        'kyverno-resource-mutating-webhook-cfg',
        'kyverno-resource-validating-webhook-cfg ivpol?',
      ],
    ],
  ])('for %s', async (_, documents, cluster, expected) => {
    expect(await summarize(documents, { cluster })).toEqual(expected)
  })

  test('have a companion that does not take a listed Pod for one that mutate has missed', async () => {
    const cluster = { webhooks: { companion: true, forceIgnore: true } }
    const [policy] = (await summarize([imagePolicy()], { cluster })).slice(USUAL.length)
    expect(policy).toMatch(/^failed-open\..*\?$/)
  })

  test('keep a place for the condition among those of a policy', async () => {
    const matchConditions = Array.from({ length: MAX_MATCH_CONDITIONS }, (_, at) => ({
      name: `c${at}`,
      expression: 'true',
    }))
    const autogen = { podControllers: { controllers: [] } }
    expect(await summarize([imagePolicy({ matchConditions, autogen })])).toEqual(
      USUAL.map((line) => line.replace('ivpol', 'p')),
    )
  })

  test.each([
    ['sorts before the last', injector('vault', 'pods')],
    ['gets no Pods', injector('zzzz', 'secrets')],
  ])('ask the list beside a webhook that %s', async (_, other) => {
    expect(await summarize([imagePolicy()], {}, [other])).toEqual(USUAL)
  })
})
