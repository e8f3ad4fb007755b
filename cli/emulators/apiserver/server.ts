import { type Submission, toChainRequest } from '#cli/http/submission.ts'
import { createHttpsClient } from '#cli/http/webhook-client.ts'
import type { Phase } from '#shared/admission/response.ts'
import { fieldAt } from '#shared/json/fields.ts'
import { isJsonEqual, isJsonObject, type JsonObject } from '#shared/json.ts'
import { scriptedReply } from '#shared/tools/apiserver/answers/scripted.ts'
import type { AdmissionPlugin } from '#shared/tools/apiserver/context.ts'
import { loadChain } from '#shared/tools/apiserver/server/load.ts'
import type { AdmissionChain, ChainResult } from '#shared/tools/apiserver/types.ts'
import { ASSUMED_MINOR } from '#shared/tools/apiserver/versions.ts'
import type { HookCall, HookReply, WebhookClient } from '#shared/tools/apiserver/webhook-client.ts'
import { listCalls, type MeterReading, measure, type WebhookCall } from './calls.ts'
import {
  createImagePolicyWebhook,
  type ImagePolicyWebhookCall,
  type ImagePolicyWebhookOptions,
} from './image-review.ts'

export interface Admission {
  allowed: boolean
  /** HTTP status of a refusal; 0 when allowed. */
  code: number
  /** What `kubectl` prints after `Error from server:`; empty when allowed. */
  message: string
  /** The object as it is stored, or as it was when it was refused. */
  object: JsonObject | null
  calls: readonly WebhookCall[]
  /** The ImageReview of this submission, if ImagePolicyWebhook is on and there was one. */
  imageReviews: readonly ImagePolicyWebhookCall[]
  warnings: readonly string[]
  /** Keyed as in the audit log: `<webhook name>/<key>`, plus the API server's own keys. */
  auditAnnotations: Readonly<Record<string, string>>
  ms: number
}

export interface ApiServerOptions {
  /** PEM; the `caBundle` of both webhooks. */
  ca: string
  /** Absent when the mutating webhook is not configured or does not match. */
  mutating?: CalledWebhook | undefined
  validating?: CalledWebhook | undefined
  /** ImagePolicyWebhook; off when absent. */
  imagePolicyWebhook?: Omit<ImagePolicyWebhookOptions, 'ca' | 'now' | 'meter'> | undefined
  /** Epoch milliseconds, for `creationTimestamp`. */
  now: () => number
  /** Counters to read around every call, such as the requests a registry has received. */
  meter?: () => MeterReading
  /** What else the cluster holds, such as CustomResourceDefinitions. */
  objects?: readonly JsonObject[]
}

export interface ApiServer {
  /**
   * Takes one submission through the chain, with `later` after the mutating webhook. Never throws
   * for anything a webhook does.
   */
  admit(submission: Submission, options?: { later?: readonly OtherWebhook[] }): Promise<Admission>
  close(): void
}

/** The admission chain with webhooks that it calls over HTTPS, for every request. It stores nothing. */
export function createApiServer(options: ApiServerOptions): ApiServer {
  const { ca, now, meter, imagePolicyWebhook } = options
  const network = createHttpsClient()
  // Created once, so that its cache is shared by all submissions.
  const plugin =
    imagePolicyWebhook &&
    createImagePolicyWebhook({ ...imagePolicyWebhook, ca, now, meter }, network)
  return {
    async admit(submission, { later = [] } = {}) {
      const others = new Map(later.map((change, at) => [`later-${at}.example.com`, change]))
      const imageReviews: ImagePolicyWebhookCall[] = []
      const plugins = plugin ? [plugin((call) => imageReviews.push(call))] : []
      const chain = await createChain(clusterObjects(options, [...others.keys()]), plugins)
      const readings = new Map<HookReply, MeterReading>()
      const answer: WebhookClient = async (call) => {
        const other = others.get(call.webhook)
        if (other) return toReply(other, call)
        const [reply, used] = await measure(meter, () => network.answer(call))
        readings.set(reply, used)
        return reply
      }
      const started = performance.now()
      const request = toChainRequest(submission, chain.cluster.catalog)
      const result = await chain.admit(request, { answer, startedAt: now(), random: Math.random })
      const calls = listCalls(result.steps, readings)
      return { ...getVerdict(result), calls, imageReviews, ms: performance.now() - started }
    },
    close: network.close,
  }
}

/** The chain of a cluster that is written in code, where an error is a `TypeError`. */
export async function createChain(
  objects: readonly JsonObject[],
  plugins: readonly AdmissionPlugin[] = [],
): Promise<AdmissionChain> {
  const inputs = objects.map((object) => ({ object }))
  // An API server always decides, so it has one version.
  const loaded = await loadChain({ objects: inputs, plugins, minor: ASSUMED_MINOR })
  if (loaded.ok) return loaded.chain
  throw new TypeError(loaded.errors.map(({ message }) => message).join('\n'))
}

function clusterObjects(options: ApiServerOptions, later: readonly string[]): JsonObject[] {
  const { ca, mutating, validating, objects = [] } = options
  const others = later.map((name) => ({ name, url: `https://${name}` }))
  return [
    catchAll('mutate', mutating ? [mutating, ...others] : others, ca),
    catchAll('validate', validating ? [validating] : [], ca),
    ...objects,
  ]
}

function getVerdict({ verdict, status, object, warnings, auditAnnotations }: ChainResult) {
  const allowed = verdict === 'admitted'
  const code = allowed ? 0 : status.code
  return { allowed, code, message: status.message, object, warnings, auditAnnotations }
}

/** A third-party mutating webhook. Returns the changed object and leaves its argument alone. */
export type OtherWebhook = (object: JsonObject) => JsonObject

/** Allows, with a patch that replaces each of `metadata`, `spec` and the like that has changed. */
export function toReply(change: OtherWebhook, call: HookCall): HookReply {
  const before = fieldAt(call.review, 'request', 'object')
  if (!isJsonObject(before)) return scriptedReply({}, call)
  const after = change(before)
  const patch = Object.keys({ ...before, ...after })
    .filter((key) => !isJsonEqual(before[key] ?? null, after[key] ?? null))
    .map((key) => ({ op: 'add', path: `/${key}`, value: after[key] ?? null }))
  return scriptedReply({ patch }, call)
}

export interface CalledWebhook {
  /** `webhooks[].name`, such as `validate.countersign.dev`. */
  name: string
  /** `clientConfig.url`. */
  url: string
  timeoutSeconds?: number
  failurePolicy?: 'Fail' | 'Ignore'
  /** Mutating webhooks only. */
  reinvocationPolicy?: 'Never' | 'IfNeeded'
}

/** A configuration whose webhooks are called for every request. `ca` is PEM. */
export function catchAll(phase: Phase, webhooks: readonly CalledWebhook[], ca = ''): JsonObject {
  return {
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: phase === 'mutate' ? 'MutatingWebhookConfiguration' : 'ValidatingWebhookConfiguration',
    metadata: { name: 'local' },
    webhooks: webhooks.map(({ url, ...settings }) => ({
      ...settings,
      clientConfig: { url, caBundle: btoa(ca) },
      rules: [{ apiGroups: ['*'], apiVersions: ['*'], operations: ['*'], resources: ['*/*'] }],
      sideEffects: 'None',
      admissionReviewVersions: ['v1'],
    })),
  }
}
