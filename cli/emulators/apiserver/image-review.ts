import type { HttpsWebhookClient } from '#cli/http/webhook-client.ts'
import { toAdmissionError } from '#shared/errors.ts'
import { listAt, objectAt, stringAt } from '#shared/json/fields.ts'
import {
  getOwn,
  isJsonObject,
  type JsonObject,
  type JsonValue,
  parseJson,
  stringifyJson,
} from '#shared/json.ts'
import { sleep } from '#shared/timeout.ts'
import {
  type AdmissionPlugin,
  type ChainContext,
  forbiddenRequest,
  type RequestAttributes,
} from '#shared/tools/apiserver/context.ts'
import { resourceText, StatusError } from '#shared/tools/apiserver/status.ts'
import { httpErrorText } from '#shared/tools/apiserver/webhooks/http.ts'
import { type MeterReading, measure } from './calls.ts'

/** Settings of the emulated review plugin, named as in ImagePolicyWebhook's configuration. */
export interface ImagePolicyWebhookOptions {
  /** `server` of the kubeconfig: called as it is. */
  url: string
  /** PEM. */
  ca: string
  /** Seconds; 0 selects the default, -1 disables caching. */
  allowTTL?: number
  denyTTL?: number
  /** Milliseconds before the first retry, growing by a factor of 1.5; 0 selects the default. */
  retryBackoff?: number
  /** Whether Pods are admitted where the backend does not answer. */
  defaultAllow?: boolean
  /** Epoch milliseconds. */
  now: () => number
  /** Waits between tries; the platform's timer when absent. */
  wait?: (ms: number) => Promise<void>
  /** Counters to read around every call. */
  meter?: (() => MeterReading) | undefined
}

/** One image review, sent to the backend or answered from the cache. */
export interface ImagePolicyWebhookCall {
  /** As it went over the wire. */
  spec: JsonObject
  /** The received or cached status; undefined if the call failed. */
  status?: ReviewStatus
  /** The API server's error message for a failed call; `code` is its HTTP status, if any. */
  failure?: string
  code?: number
  cached: boolean
  tries: number
  ms: number
  used: MeterReading
}

export interface ReviewStatus {
  allowed: boolean
  reason: string
  auditAnnotations: Readonly<Record<string, string>>
}

const AUDIT_PREFIX = 'imagepolicywebhook.image-policy.k8s.io/'
const ANNOTATION = '.image-policy.k8s.io/'
/** The API server's defaults: TTLs in seconds, backoff in milliseconds. */
const ALLOW_TTL = 300
const DENY_TTL = 30
const RETRY_BACKOFF = 500
const TRIES = 5
const BACKOFF_FACTOR = 1.5
/** Timeout per attempt, milliseconds. */
const TRY_TIMEOUT_MS = 30_000
/** Capacity of the response cache. */
const CACHE_ENTRIES = 1024
const RETRY_STATUSES: ReadonlySet<number> = new Set([429, 500, 504])

/**
 * Emulates ImagePolicyWebhook. Returns a factory of plugins, which share one response cache and
 * report each call to their listener.
 */
export function createImagePolicyWebhook(
  options: ImagePolicyWebhookOptions,
  network: HttpsWebhookClient,
) {
  const cache = new Map<string, { status: ReviewStatus; until: number }>()
  return (onCall: (call: ImagePolicyWebhookCall) => void): AdmissionPlugin => ({
    name: 'ImagePolicyWebhook',
    async validate(request, context) {
      const containers = getContainers(request)
      if (containers === undefined) return
      const call = await ask(getSpec(request, containers), network, cache, options)
      onCall(call)
      if (call.status) enforce(call.status, request, context)
      else if (options.defaultAllow) context.annotate(`${AUDIT_PREFIX}failed-open`, 'true')
      else throw toCallError(call, request)
    },
  })
}

/** Containers, then init containers; ephemeral ones on their own subresource. Undefined for everything else. */
function getContainers({ resource: { gvr, subresource }, operation, object }: RequestAttributes) {
  if (operation !== 'CREATE' && operation !== 'UPDATE') return undefined
  if (resourceText(gvr) !== 'pods') return undefined
  const listed = (name: string) => listAt(object, 'spec', name)
  if (subresource === '') return [...listed('containers'), ...listed('initContainers')]
  return subresource === 'ephemeralcontainers' ? listed('ephemeralContainers') : undefined
}

/** Members in the order of the Go structs, empty ones left out; maps are written in the order of their keys. */
function getSpec({ object, namespace }: RequestAttributes, containers: readonly JsonValue[]) {
  const images = containers.map((container) => ({ image: stringAt(container, 'image') }))
  const sent = Object.entries(objectAt(object, 'metadata', 'annotations'))
    .filter(([key]) => key.includes(ANNOTATION))
    .sort(([a], [b]) => (a < b ? -1 : 1))
  const spec: JsonObject = {}
  if (images.length > 0) spec.containers = images
  if (sent.length > 0) spec.annotations = Object.fromEntries(sent)
  if (namespace) spec.namespace = namespace
  return spec
}

async function ask(
  spec: JsonObject,
  network: HttpsWebhookClient,
  cache: Map<string, { status: ReviewStatus; until: number }>,
  options: ImagePolicyWebhookOptions,
): Promise<ImagePolicyWebhookCall> {
  const key = stringifyJson(spec)
  const known = cache.get(key)
  const call = { spec, tries: 0, ms: 0, used: {} }
  if (known !== undefined && known.until > options.now()) {
    cache.delete(key)
    cache.set(key, known)
    return { ...call, status: known.status, cached: true }
  }
  const [{ reply, tries }, used] = await measure(options.meter, () =>
    postWithRetries(spec, network, options),
  )
  const sent = {
    ...call,
    cached: false,
    tries,
    ms: 'ms' in reply ? reply.ms : TRY_TIMEOUT_MS,
    used,
  }
  if (reply.type !== 'response') {
    const cause = reply.type === 'failure' ? reply.message : 'context deadline exceeded'
    return { ...sent, failure: `Post "${options.url}": ${cause}` }
  }
  if (reply.status > 206) return { ...sent, failure: httpErrorText(reply), code: reply.status }
  try {
    const status = readStatus(reply.body)
    cacheStatus(cache, key, status, options)
    return { ...sent, status }
  } catch (thrown) {
    return { ...sent, failure: toAdmissionError(thrown, 'reading the answer').message }
  }
}

/** Caches a status, evicting the least recently used entry when full. */
function cacheStatus(
  cache: Map<string, { status: ReviewStatus; until: number }>,
  key: string,
  status: ReviewStatus,
  { allowTTL, denyTTL, now }: ImagePolicyWebhookOptions,
): void {
  const seconds = status.allowed ? allowTTL || ALLOW_TTL : denyTTL || DENY_TTL
  cache.delete(key)
  cache.set(key, { status, until: now() + Math.max(seconds, 0) * 1000 })
  const [oldest] = cache.keys()
  if (cache.size > CACHE_ENTRIES && oldest !== undefined) cache.delete(oldest)
}

/** Posts the review in up to five attempts, retrying on a reset connection or retryable status. */
async function postWithRetries(
  spec: JsonObject,
  network: HttpsWebhookClient,
  options: ImagePolicyWebhookOptions,
) {
  const review = {
    kind: 'ImageReview',
    apiVersion: 'imagepolicy.k8s.io/v1alpha1',
    metadata: {},
    spec,
    status: { allowed: false },
  }
  const call = { url: options.url, caBundle: btoa(options.ca), review, timeoutMs: TRY_TIMEOUT_MS }
  const { wait = sleep } = options
  let pause = options.retryBackoff || RETRY_BACKOFF
  for (let tries = 1; ; tries++) {
    const { reply, isClosed } = await network.send(call)
    const isRetryable = reply.type === 'response' ? RETRY_STATUSES.has(reply.status) : isClosed
    if (!isRetryable || tries === TRIES) return { reply, tries }
    await wait(pause)
    pause *= BACKOFF_FACTOR
  }
}

/** Parses a response. `kind` and `apiVersion` must match if present; a missing status denies. */
function readStatus(body: string): ReviewStatus {
  const answer = parseJson(body)
  if (!isJsonObject(answer)) throw new TypeError('the response is not an object')
  const typeMeta = { kind: 'ImageReview', apiVersion: 'imagepolicy.k8s.io/v1alpha1' }
  for (const [name, expected] of Object.entries(typeMeta)) {
    const found = getOwn(answer, name) ?? expected
    if (found !== expected) throw new TypeError(`${name} is ${JSON.stringify(found)}`)
  }
  const given = getOwn(answer, 'status')
  const status = isJsonObject(given) ? given : {}
  const reason = getOwn(status, 'reason')
  const annotations = getOwn(status, 'auditAnnotations')
  return {
    allowed: getOwn(status, 'allowed') === true,
    reason: typeof reason === 'string' ? reason : '',
    auditAnnotations: Object.fromEntries(
      Object.entries(isJsonObject(annotations) ? annotations : {}).filter(
        (entry): entry is [string, string] => typeof entry[1] === 'string',
      ),
    ),
  }
}

function enforce(status: ReviewStatus, request: RequestAttributes, context: ChainContext): void {
  for (const [key, value] of Object.entries(status.auditAnnotations)) {
    context.annotate(AUDIT_PREFIX + key, value)
  }
  if (!status.allowed) throw forbiddenRequest(request, denialText(status.reason))
}

function toCallError(
  { failure = 'no answer', code }: ImagePolicyWebhookCall,
  request: RequestAttributes,
) {
  // The API server does not wrap an error that is already Forbidden.
  if (code === 403) return new StatusError({ code, reason: 'Forbidden', message: failure })
  return forbiddenRequest(request, code ? `Error contacting webhook: ${code}` : failure)
}

function denialText(reason: string): string {
  return reason === ''
    ? 'one or more images rejected by webhook backend'
    : `image policy webhook backend denied one or more images: ${reason}`
}
