import { describe, expect, test } from 'vitest'
import type { OtherWebhook } from '#cli/emulators/apiserver/server.ts'
import { MARK_ANNOTATION } from '#shared/admission/digest-mark.ts'
import type { JsonObject, JsonValue } from '#shared/json.ts'
import { formatMapRules } from '#shared/tools/webhook/digest-map/format.ts'
import {
  A,
  entry,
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
  // biome-ignore format: one row per line
  test.each<[string, string[], OtherWebhook, string[], string | undefined]>([
    ['writes every digest if nobody has answered', [WEB, PROXY, WEB], SILENT, [`${WEB}@${A}`, `${PROXY}@${A}`, `${WEB}@${A}`], `used ${WEB} ${PROXY}`],
    ['writes none after a refusal', [WEB], marking('refused'), [WEB], 'refused'],
  ])('%s', async (_, sent, webhook, images, mark) => {
    const stored = await store(podOf(sent), webhook)
    expect([stored.images, stored.annotations[MARK_ANNOTATION]]).toEqual([images, mark])
  })
})

describe('the owner', () => {
  test.each<[string, JsonObject, JsonValue?]>([
    ['is mapped in another namespace', podOf([WEB], { namespace: 'kube-public' })],
  ])('%s, so its Pod is left as it is', async (_, pod, rules = RULES) => {
    expect(await store(pod, SILENT, rules)).toEqual({ images: [WEB], annotations: {} })
  })
})

describe('a fallback', () => {
  // biome-ignore format: one row per line
  test.each<[string, JsonObject, OtherWebhook, JsonValue, string[], string?]>([
    ['gives nothing to such a Pod with a forged mark', podOf([WEB], { ownerReferences: [] }), marking('waiting'), ONLY, [WEB], 'waiting'],
  ])('%s', async (...[, pod, webhook, rules, images, mark]) => {
    const stored = await store(pod, webhook, rules)
    expect([stored.images.sort(), stored.annotations[MARK_ANNOTATION]]).toEqual([images.sort(), mark])
  })
})

test('the map cannot write anything but a digest', async () => {
  const rules = formatMapRules([entry(WEB, '1', `other.test/web@${A}`), entry(WEB, '1', `${A}0`)])
  expect((await store(podOf([WEB]), SILENT, rules)).images).toEqual([WEB])
})
