import { describe, expect, test } from 'vitest'
import { createChain } from '#cli/emulators/apiserver/server.ts'
import { NEWEST_MINOR, OLDEST_MINOR } from '#shared/cel/compile/profiles.ts'
import { getName, objectAt, objectsAt, stringAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { MAX_MATCH_CONDITIONS } from '#shared/limits/webhook.ts'
import { mergePatch } from '#shared/tools/apiserver/merge/merge-patch.ts'
import { pastContext } from '#shared/tools/apiserver/server/stored.ts'
import { StatusError } from '#shared/tools/apiserver/status.ts'
import { NOT_MARKED } from '#shared/tools/apiserver/verified-list.ts'
import { readHooks } from '#shared/tools/apiserver/webhooks/hook.ts'
import { selectHook } from '#shared/tools/apiserver/webhooks/select.ts'
import { getWebhooks, MUTATING } from '#shared/tools/fleet/inspect/cluster/objects.ts'
import { generateObjects } from '#shared/tools/fleet/inspect/wanted.ts'
import { DIGEST_MAP } from '#shared/tools/webhook/digest-map/format.ts'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { NOT_LISTED } from '#shared/tools/webhook/verified-list/conditions.ts'
import { tracing } from '#test/fakes/pod-mutations.ts'
import { POD_RULE, policyDocument } from '../policies.ts'
import {
  CREATIONS,
  listingBinding,
  listingRole,
  ownedPod,
  RBAC_RULE,
  RBAC_WRITES,
  STORED,
  UPDATES,
} from './requests.ts'
import { imagePolicy, type Settings, subjectOf, withCondition } from './setup.ts'

const NOW = Date.parse('2026-12-28T09:30:00Z')
const listed = (hash: string) => [listingRole(hash, NOW), listingBinding()]

/** Returns a function that says what each webhook does with a request: `skipped`, `sent` or `refused`. */
async function start(documents: object[], getRbac = listed, settings?: Settings) {
  const subject = await subjectOf(documents, settings)
  const { wanted } = await generateObjects(subject, 'token', undefined)
  const { lists } = await findVerifiedLists(subject)
  const { cluster } = await createChain(getRbac(lists[0]?.hash ?? '0'))
  const hooks = readHooks(
    wanted.map((object) => ({ object })),
    'validate',
    cluster.minor,
  )
  return (object: JsonObject | null, oldObject: JsonObject | null = null) => {
    const subject = object ?? oldObject
    const group = stringAt(subject, 'kind') === 'Pod' ? '' : 'rbac.authorization.k8s.io'
    const resource = `${stringAt(subject, 'kind').toLowerCase()}s`
    const stamp = (each: JsonObject | null) =>
      each && withMetadata(each, { creationTimestamp: '2026-12-28T09:30:00Z' })
    const request = {
      operation: object ? (oldObject ? 'UPDATE' : 'CREATE') : 'DELETE',
      resource: cluster.catalog.resource({ group, version: 'v1', resource }, '')!,
      namespace: stringAt(subject, 'metadata', 'namespace'),
      name: getName(subject),
      user: { username: 'somebody' },
      dryRun: false,
      object: stamp(object),
      oldObject: stamp(oldObject),
      options: null,
    } as const
    // By their names, validate comes before the configuration that pins.
    return hooks.toReversed().map((hook) => {
      try {
        return selectHook(hook, request, pastContext(cluster, NOW)) ? 'sent' : 'skipped'
      } catch (thrown) {
        if (thrown instanceof StatusError) return 'refused'
        throw thrown
      }
    })
  }
}

const ask = await start([imagePolicy()])

describe('the condition', () => {
  test.each(CREATIONS)('sees the creation of %s', (_, pod, fate) => {
    expect(ask(pod)).toEqual([fate, fate])
  })

  test.each(UPDATES)('sees an update that %s', (_, patch, fate) => {
    expect(ask(mergePatch(STORED, patch), STORED)).toEqual([fate, fate])
  })

  test.each<[string, (hash: string) => JsonObject[], string[]]>([
    [
      'has expired',
      (hash) => [listingRole(hash, NOW - 7_200_000), listingBinding()],
      ['skipped', 'sent'],
    ],
    ['has another hash', () => listed('0'), ['sent', 'sent']],
    ['is not bound', (hash) => [listingRole(hash, NOW)], ['sent', 'sent']],
    [
      'is granted by another binding',
      (hash) => [listingRole(hash, NOW), withMetadata(listingBinding(), { name: 'other' })],
      ['sent', 'sent'],
    ],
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

  test.each(RBAC_WRITES)('sees the creation of %s', (_, object, fate) => {
    expect(ask(object)).toEqual([fate])
  })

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
  const asksList = (holder: JsonObject) =>
    objectsAt(holder, 'matchConditions').some(({ name }) => name === NOT_LISTED)

  /** Each object with the start of its webhooks' names, and `?` where the list is asked. */
  async function summarize(documents: object[], settings?: Settings, stored?: JsonObject[]) {
    const subject = await subjectOf(documents, settings)
    const { wanted, warnings } = await generateObjects(subject, 'token', undefined, stored)
    const mark = (holder: JsonObject) => (asksList(holder) ? '?' : '')
    const lines = wanted.map((object) =>
      [
        getName(object) + mark(objectAt(object, 'spec')),
        ...getWebhooks(object).map((each) => stringAt(each, 'name').split(/[-.]/)[0] + mark(each)),
      ].join(' '),
    )
    return [...lines, ...warnings]
  }

  const USUAL = [
    'zzz.mutate.countersign.dev ivpol?',
    'mutate.countersign.dev',
    'validate.countersign.dev ivpol?',
  ]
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

  const injector = (name: string, resource: string) => ({
    kind: MUTATING,
    metadata: { name },
    webhooks: [{ name: 'inject.example.com', rules: [{ ...POD_RULE, resources: [resource] }] }],
  })

  test.each([
    ['sorts before the last', injector('vault', 'pods')],
    ['gets no Pods', injector('zzzz', 'secrets')],
  ])('ask the list beside a webhook that %s', async (_, other) => {
    expect(await summarize([imagePolicy()], {}, [other])).toEqual(USUAL)
  })

  test('do not ask it if a Pod webhook sorts later, and say why', async () => {
    expect(await summarize([imagePolicy()], {}, [injector('zzzz', 'pods')])).toEqual([
      ...USUAL.map((line) => line.replace('?', '')),
      expect.stringMatching(/inject.example.com of zzzz; .* before zzz.mutate.countersign.dev$/),
    ])
  })
})
