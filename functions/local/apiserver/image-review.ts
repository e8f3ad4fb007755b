import https from 'node:https'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import { toAdmissionError } from '#shared/errors.ts'
import {
  getOwn,
  isJsonObject,
  type JsonObject,
  type JsonValue,
  parseJson,
  stringifyJson,
} from '#shared/json.ts'
import { counterDeltas, exchange } from './webhook.ts'

/** Settings of the emulated review plugin, named as in ImagePolicyWebhook's configuration. */
export interface ReviewPluginOptions {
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
  meter?: () => Readonly<Record<string, number>>
}

/** One image review, sent to the backend or answered from the cache. */
export interface ReviewPluginCall {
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
  used: Readonly<Record<string, number>>
}

export interface ReviewStatus {
  allowed: boolean
  reason: string
  auditAnnotations: Readonly<Record<string, string>>
}

/** The plugin's decision on a request. */
export interface ReviewPluginResult {
  call: ReviewPluginCall
  refusal: { code: number; message: string } | undefined
  auditAnnotations: Record<string, string>
}

export interface ReviewPlugin {
  /** Undefined for requests that the plugin ignores. Backend failures never throw. */
  review(request: AdmissionRequest): Promise<ReviewPluginResult | undefined>
  close(): void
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
const RETRY_STATUSES: ReadonlySet<number | undefined> = new Set([429, 500, 504])

/** Emulates ImagePolicyWebhook. Each instance has its own response cache. */
export function createReviewPlugin(options: ReviewPluginOptions): ReviewPlugin {
  const agent = new https.Agent({ ca: options.ca, keepAlive: true })
  const cache = new Map<string, { status: ReviewStatus; until: number }>()
  return {
    review: async (request) => {
      const images = imagesOf(request)
      if (images === undefined) return undefined
      const spec = specOf(request, images)
      return outcomeOf(await ask(spec, agent, cache, options), request, options)
    },
    close: () => agent.destroy(),
  }
}

/** Images of containers, then of init containers; of ephemeral ones on their own subresource. Undefined for everything else. */
function imagesOf({ resource, subResource, operation, object }: AdmissionRequest) {
  if (operation !== 'CREATE' && operation !== 'UPDATE') return undefined
  if (resource.group !== '' || resource.resource !== 'pods') return undefined
  const spec = object === null ? undefined : getOwn(object, 'spec')
  const listed = (name: string) => {
    const list = isJsonObject(spec) ? getOwn(spec, name) : undefined
    return Array.isArray(list) ? list : []
  }
  if (subResource === undefined) return [...listed('containers'), ...listed('initContainers')]
  return subResource === 'ephemeralcontainers' ? listed('ephemeralContainers') : undefined
}

/** Members in the order of the Go structs, empty ones left out; maps are written in the order of their keys. */
function specOf({ object, namespace }: AdmissionRequest, containers: readonly JsonValue[]) {
  const images = containers.map((container): JsonObject => {
    const image = isJsonObject(container) ? getOwn(container, 'image') : undefined
    return image === undefined || image === '' ? {} : { image }
  })
  const metadata = object === null ? undefined : getOwn(object, 'metadata')
  const annotations = isJsonObject(metadata) ? getOwn(metadata, 'annotations') : undefined
  const sent = Object.entries(isJsonObject(annotations) ? annotations : {})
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
  agent: https.Agent,
  cache: Map<string, { status: ReviewStatus; until: number }>,
  options: ReviewPluginOptions,
): Promise<ReviewPluginCall> {
  const key = stringifyJson(spec)
  const known = cache.get(key)
  const call = { spec, tries: 0, ms: 0, used: {} }
  if (known !== undefined && known.until > options.now()) {
    cache.delete(key)
    cache.set(key, known)
    return { ...call, status: known.status, cached: true }
  }
  const before = options.meter?.() ?? {}
  const { reply, tries } = await postWithRetries(spec, agent, options)
  const used = counterDeltas(before, options.meter?.() ?? {})
  const asked = { ...call, cached: false, tries, ms: reply.ms, used }
  if (!reply.ok) {
    const { reason: failure, status: code } = reply
    return { ...asked, failure, ...(code !== undefined && { code }) }
  }
  try {
    const status = readAnswer(reply.body)
    cacheStatus(cache, key, status, options)
    return { ...asked, status }
  } catch (thrown) {
    return { ...asked, failure: toAdmissionError(thrown, 'reading the answer').message }
  }
}

/** Caches a status, evicting the least recently used entry when full. */
function cacheStatus(
  cache: Map<string, { status: ReviewStatus; until: number }>,
  key: string,
  status: ReviewStatus,
  { allowTTL, denyTTL, now }: ReviewPluginOptions,
): void {
  const seconds = status.allowed ? allowTTL || ALLOW_TTL : denyTTL || DENY_TTL
  cache.delete(key)
  cache.set(key, { status, until: now() + Math.max(seconds, 0) * 1000 })
  const [oldest] = cache.keys()
  if (cache.size > CACHE_ENTRIES && oldest !== undefined) cache.delete(oldest)
}

/** Posts the review in up to five attempts, retrying on a reset connection or retryable status. */
async function postWithRetries(spec: JsonObject, agent: https.Agent, options: ReviewPluginOptions) {
  const review = {
    kind: 'ImageReview',
    apiVersion: 'imagepolicy.k8s.io/v1alpha1',
    metadata: {},
    spec,
    status: { allowed: false },
  }
  const url = new URL(options.url)
  const { wait = (ms) => new Promise((resolve) => setTimeout(resolve, ms)) } = options
  let pause = options.retryBackoff || RETRY_BACKOFF
  for (let tries = 1; ; tries++) {
    const reply = await exchange(agent, url, stringifyJson(review), TRY_TIMEOUT_MS)
    const isLost = !reply.ok && reply.status === undefined && reply.reason.endsWith(': EOF')
    const isRetryable = !reply.ok && (isLost || RETRY_STATUSES.has(reply.status))
    if (!isRetryable || tries === TRIES) return { reply, tries }
    await wait(pause)
    pause *= BACKOFF_FACTOR
  }
}

/** Parses a response. `kind` and `apiVersion` must match if present; a missing status denies. */
function readAnswer(body: string): ReviewStatus {
  const answer = parseJson(body)
  if (!isJsonObject(answer)) throw new TypeError('the answer is no object')
  const wanted = { kind: 'ImageReview', apiVersion: 'imagepolicy.k8s.io/v1alpha1' }
  for (const [name, expected] of Object.entries(wanted)) {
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

/** A valid audit annotation key, without its prefix. */
const AUDIT_KEY = /^[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$/

function outcomeOf(
  call: ReviewPluginCall,
  request: AdmissionRequest,
  { defaultAllow = false }: ReviewPluginOptions,
): ReviewPluginResult {
  const { status, failure = 'no answer', code } = call
  const forbidden = (text: string) => {
    return { code: 403, message: `pods "${nameOf(request)}" is forbidden: ${text}` }
  }
  if (status === undefined) {
    if (defaultAllow) {
      const auditAnnotations = { [`${AUDIT_PREFIX}failed-open`]: 'true' }
      return { call, refusal: undefined, auditAnnotations }
    }
    const text = code === undefined || code === 403 ? failure : `Error contacting webhook: ${code}`
    // The API server does not wrap an error that is already Forbidden.
    const refusal = code === 403 ? { code, message: text } : forbidden(text)
    return { call, refusal, auditAnnotations: {} }
  }
  const annotations = Object.entries(status.auditAnnotations).filter(([key]) => AUDIT_KEY.test(key))
  return {
    call,
    refusal: status.allowed ? undefined : forbidden(denialText(status.reason)),
    auditAnnotations: Object.fromEntries(
      annotations.map(([key, value]) => [AUDIT_PREFIX + key, value]),
    ),
  }
}

function denialText(reason: string): string {
  return reason === ''
    ? 'one or more images rejected by webhook backend'
    : `image policy webhook backend denied one or more images: ${reason}`
}

/** The Pod's name, or its `generateName` while it has none. */
function nameOf({ name, object }: AdmissionRequest): string {
  const metadata = object === null ? undefined : getOwn(object, 'metadata')
  const [own, generated] = ['name', 'generateName'].map((key) =>
    isJsonObject(metadata) ? getOwn(metadata, key) : undefined,
  )
  const found = [name, own, generated].find((text) => typeof text === 'string' && text !== '')
  return typeof found === 'string' ? found : 'Unknown'
}
