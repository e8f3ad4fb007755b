import { describe, expect, test } from 'vitest'
import type { OtherWebhook } from '#cli/emulators/apiserver/server.ts'
import { MARK_ANNOTATION } from '#shared/admission/digest-mark.ts'
import { withMetadata } from '#shared/json/fields.ts'
import type { JsonObject, JsonValue } from '#shared/json.ts'
import { OUTCOMES_ANNOTATION, SEAL_ANNOTATION } from '#shared/seal/annotation.ts'
import {
  FALLBACK_KEY,
  formatMapRules,
  listOwnerKeys,
} from '#shared/tools/webhook/digest-map/format.ts'
import { toSpec } from '#test/fakes/workloads.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { ownedPod } from '../verified-list/requests.ts'
import {
  A,
  B,
  entry,
  FALLBACKS,
  marking,
  ONLY,
  PROXY,
  podOf,
  RULES,
  SILENT,
  store,
  WEB,
} from './policy-fixtures.ts'

describe('the second pass', () => {
  const injecting: OtherWebhook = (pod) => ({ ...pod, spec: toSpec([WEB, PROXY]) })
  const outcomes = { [OUTCOMES_ANNOTATION]: '{}' }

  // biome-ignore format: one row per line
  test.each<[string, string[], OtherWebhook, string[], string | undefined]>([
    ['sees an injected sidecar', [WEB], injecting, [`${WEB}@${A}`, `${PROXY}@${A}`], `used ${WEB} ${PROXY}`],
    ['writes only the digests that mutate needs', [WEB, PROXY], marking(`needed ${PROXY}`), [WEB, `${PROXY}@${A}`], `used ${PROXY}`],
    ['writes none that mutate does not need', [WEB], marking('not-needed'), [WEB], 'not-needed'],
    ['keeps a digest that is there', [`${WEB}@${B}`], SILENT, [`${WEB}@${B}`], 'waiting'],
    ['leaves a tag that only starts like a mapped one', ['own.test/web'], SILENT, ['own.test/web'], 'waiting'],
    ['writes none once the mark is gone and mutate has answered', [WEB], (pod) => withMetadata(pod, { annotations: outcomes }), [WEB], undefined],
  ])('%s', async (_, sent, webhook, images, mark) => {
    const stored = await store(podOf(sent), webhook)
    expect([stored.images, stored.annotations[MARK_ANNOTATION]]).toEqual([images, mark])
  })

  test('reaches init containers and image volumes', async () => {
    const volumes = [
      { name: 'a', emptyDir: {} },
      { name: 'b', image: { reference: PROXY } },
    ]
    const pod = ownedPod({
      ...toSpec([WEB]),
      initContainers: [{ name: 'a', image: PROXY }],
      volumes,
    })
    expect((await store(pod)).images.filter((image) => !image.endsWith(A))).toEqual([])
  })

  test('removes what mutate has said about the bare tags, and nothing else', async () => {
    const said = marking(`needed ${WEB}`, { ...outcomes, [SEAL_ANNOTATION]: 'v1', own: 'kept' })
    const { annotations } = await store(podOf([WEB]), said)
    expect(annotations).toEqual({ own: 'kept', [MARK_ANNOTATION]: `used ${WEB}` })
  })
})

describe('the owner', () => {
  const owned = (owner: object, labels: object = {}) => {
    const usual = {
      apiVersion: 'apps/v1',
      kind: 'StatefulSet',
      name: 'db',
      uid: '1',
      controller: true,
    }
    return podOf([WEB], { ownerReferences: [{ ...usual, ...owner }], labels })
  }
  const REVISED = owned({}, { 'controller-revision-hash': 'db-7' })

  test.each<[string, JsonObject, string[]]>([
    ['is known by its UID', owned({}), ['1']],
    ['is known by its revision first', REVISED, ['1/db-7', '1']],
    ["of a CronJob's Pod is known by name", owned({ kind: 'Job', name: 'db-29000000' }), ['db']],
    ["of another Job's Pod is known by its UID", owned({ kind: 'Job', name: 'db-2900000' }), ['1']],
    ['of another kind is so whatever its name', owned({ name: 'db-29000000' }), ['1']],
  ])('%s, to the policy as to the refresh', async (_, pod, keys) => {
    expect(listOwnerKeys(pod)).toEqual(keys)
    for (const key of keys)
      expect((await store(pod, SILENT, formatMapRules([entry(WEB, key)]))).images).toEqual([
        `${WEB}@${A}`,
      ])
  })

  test("gets its revision's digest before that of its UID", async () => {
    const rules = formatMapRules([entry(WEB), entry(WEB, '1/db-7', B)])
    expect((await store(REVISED, SILENT, rules)).images).toEqual([`${WEB}@${B}`])
  })

  test.each<[string, JsonObject, JsonValue?]>([
    ['is not in the map', owned({ uid: '12' })],
    ['is no controller', owned({ controller: false })],
    ['has only another revision there', REVISED, formatMapRules([entry(WEB, '1/db-6')])],
    ['meets an empty map', owned({}), null],
  ])('%s, so its Pod is left as it is', async (_, pod, rules = RULES) => {
    expect(await store(pod, SILENT, rules)).toEqual({ images: [WEB], annotations: {} })
  })
})

describe('a fallback', () => {
  const OTHER = 'other.test/app:1'
  const injecting: OtherWebhook = (pod) => ({ ...pod, spec: toSpec([OTHER, PROXY]) })
  const BOTH = formatMapRules([entry(WEB), ...FALLBACKS])
  const INJECTED = formatMapRules([...FALLBACKS, entry(PROXY, FALLBACK_KEY + OTHER, B)])
  const inVolume = ownedPod({
    ...toSpec([OTHER]),
    volumes: [{ name: 'a', image: { reference: WEB } }],
  })
  const inInit = ownedPod({ ...toSpec([OTHER]), initContainers: [{ name: 'a', image: WEB }] })

  // biome-ignore format: one row per line
  test.each<[string, JsonObject, OtherWebhook, JsonValue, string[], string?]>([
    ['serves an owner that the map lacks', podOf([WEB, OTHER]), SILENT, ONLY, [`${WEB}@${B}`, OTHER], `used ${WEB}`],
    ["comes after the owner's own digest", podOf([WEB, PROXY]), SILENT, BOTH, [`${WEB}@${A}`, `${PROXY}@${B}`], `used ${WEB} ${PROXY}`],
    ['serves an init container', inInit, SILENT, ONLY, [OTHER, `${WEB}@${B}`], `used ${WEB}`],
    ['serves an image volume', inVolume, SILENT, ONLY, [OTHER, `${WEB}@${B}`], `used ${WEB}`],
    ['serves the sidecar of a Pod that is known by its first image', podOf([OTHER]), injecting, INJECTED, [OTHER, `${PROXY}@${B}`], `used ${PROXY}`],
    ['gives only what mutate needs', podOf([WEB, PROXY]), marking(`needed ${PROXY}`), ONLY, [WEB, `${PROXY}@${B}`], `used ${PROXY}`],
    ['gives nothing that mutate does not need', podOf([WEB]), marking('not-needed'), ONLY, [WEB], 'not-needed'],
    ['gives nothing after a refusal', podOf([WEB]), marking('refused'), ONLY, [WEB], 'refused'],
    ['marks no Pod that has its digests', podOf([`${WEB}@${B}`]), SILENT, ONLY, [`${WEB}@${B}`]],
    ['marks no Pod with other tags', podOf([OTHER, 'own.test/web']), SILENT, ONLY, [OTHER, 'own.test/web']],
    ['marks no Pod in another namespace', podOf([WEB], { namespace: 'kube-public' }), SILENT, ONLY, [WEB]],
    ['marks no Pod without an owner', podOf([WEB], { ownerReferences: [] }), SILENT, ONLY, [WEB]],
    ['cannot write anything but a digest', podOf([WEB]), SILENT, formatMapRules([entry(WEB, FALLBACK_KEY, `other.test/web@${A}`)]), [WEB], 'waiting'],
  ])('%s', async (...[, pod, webhook, rules, images, mark]) => {
    const stored = await store(pod, webhook, rules)
    expect([stored.images.sort(), stored.annotations[MARK_ANNOTATION]]).toEqual([images.sort(), mark])
  })
})

test.each(['1', FALLBACK_KEY])(
  'every name under the key %s is found, wherever it is in its rule',
  FULL_ONLY,
  async (key) => {
    const tags = Array.from({ length: 421 }, (_, at) => `own.test/app:${at}`)
    const rules = formatMapRules(tags.map((tag) => entry(tag, key)))
    for (let at = 0; at < tags.length; at += 150) {
      const some = tags.slice(at, at + 150)
      const { images } = await store(podOf(some), SILENT, rules)
      expect(images).toEqual(some.map((tag) => `${tag}@${A}`))
    }
  },
)

test('rules of another shape do not keep the policy from the others', async () => {
  const others = [
    { verbs: ['get'], nonResourceURLs: ['/healthz'] },
    { verbs: ['hint'], apiGroups: ['verified.countersign.dev'], resources: ['owners-1'] },
  ]
  expect((await store(podOf([WEB]), SILENT, [...others, ...RULES])).images).toEqual([`${WEB}@${A}`])
})

test('a tag is found in a later rule of the same resource', FULL_ONLY, async () => {
  const others = Array.from({ length: 200 }, (_, at) => entry(`a.test/other:${at}`))
  const rules = formatMapRules([...others, entry(WEB)])
  expect((await store(podOf([WEB]), SILENT, rules)).images).toEqual([`${WEB}@${A}`])
})

test.each([
  ['large annotations', { a: 'a'.repeat(100_000) }],
  [
    'very many annotations',
    Object.fromEntries(Array.from({ length: 501 }, (_, at) => [`a${at}`, ''])),
  ],
])('a Pod with %s is not marked', async (_, annotations) => {
  expect(await store(podOf([WEB], { annotations }))).toEqual({ images: [WEB], annotations })
})
