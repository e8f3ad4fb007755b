import { expect } from 'vitest'
import { catchAll, type OtherWebhook, toReply } from '#cli/emulators/apiserver/server.ts'
import { toChainRequest } from '#cli/http/submission.ts'
import { MARK_ANNOTATION } from '#shared/admission/digest-mark.ts'
import { objectAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject, JsonValue } from '#shared/json.ts'
import { loadChain } from '#shared/tools/apiserver/server/load.ts'
import { listImages } from '#shared/tools/pod-images.ts'
import {
  DIGEST_MAP,
  FALLBACK_KEY,
  formatMapRules,
} from '#shared/tools/webhook/digest-map/format.ts'
import { createMapPolicy } from '#shared/tools/webhook/digest-map/policy.ts'
import { toSpec } from '#test/fakes/workloads.ts'
import { ownedPod } from '../verified-list/requests.ts'

export const [WEB, PROXY] = ['own.test/web:1', 'own.test/proxy:1']

export const [A, B] = ['a', 'b'].map((digit) => `sha256:${digit.repeat(64)}`) as [string, string]

export const entry = (tag: string, owner = '1', digest = A) => ({
  namespace: 'default',
  owner,
  tag,
  digest,
})

export const RULES = formatMapRules([entry(WEB), entry(PROXY)])

export const marking =
  (mark: string, others: JsonObject = {}): OtherWebhook =>
  (pod) =>
    withMetadata(pod, { annotations: { ...others, [MARK_ANNOTATION]: mark } })

export const SILENT: OtherWebhook = (pod) => pod

/** The images and annotations of the stored Pod. The webhook runs once, between the policy's two passes. */
export async function store(pod: JsonObject, webhook = SILENT, rules: JsonValue = RULES) {
  const made = createMapPolicy({}, {})
  const objects: JsonObject[] = [
    ...JSON.parse(JSON.stringify(Object.values(made))),
    {
      apiVersion: 'rbac.authorization.k8s.io/v1',
      kind: 'ClusterRole',
      metadata: { name: DIGEST_MAP },
      rules,
    },
    catchAll('mutate', [{ name: 'between.example.com', url: 'https://between.example.com' }]),
  ]
  const loaded = await loadChain({ objects: objects.map((object) => ({ object })), minor: 37 })
  if (!loaded.ok) throw new Error(JSON.stringify(loaded.errors))
  let calls = 0
  const { status, object } = await loaded.chain.admit(
    toChainRequest({ operation: 'CREATE', object: pod }, loaded.chain.cluster.catalog),
    {
      answer: async (call) => toReply(calls++ === 0 ? webhook : SILENT, call),
      startedAt: 0,
      random: () => 0.5,
    },
  )
  expect(status.message).toBe('')
  return { images: listImages(object!), annotations: objectAt(object, 'metadata', 'annotations') }
}

export const podOf = (images: string[], metadata: object = {}) => ownedPod(toSpec(images), metadata)

export const FALLBACKS = [entry(WEB, FALLBACK_KEY, B), entry(PROXY, FALLBACK_KEY, B)]

export const ONLY = formatMapRules(FALLBACKS)
