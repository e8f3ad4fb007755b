import { performance } from 'node:perf_hooks'
import { isDeepStrictEqual } from 'node:util'
import { applyPatch } from '#shared/admission/patch.ts'
import { type VerifiedResponse, verifyResponse } from '#shared/admission/response.ts'
import type { AdmissionRequest, JsonPatchOperation } from '#shared/admission/types.ts'
import { AdmissionError } from '#shared/errors.ts'
import { copyJson, type JsonObject, parseJson } from '#shared/json.ts'
import {
  createReviewPlugin,
  type ReviewPlugin,
  type ReviewPluginCall,
  type ReviewPluginOptions,
} from './image-review.ts'
import { type Submission, toAdmissionRequest, withStoreFields } from './submission.ts'
import {
  type CalledWebhook,
  counterDeltas,
  createWebhookClient,
  type WebhookClient,
} from './webhook.ts'

/** Where in the chain a call was made; `reinvoke` is the second and last round of a mutating webhook. */
export type ChainStage = 'mutate' | 'reinvoke' | 'validate'

/** One webhook call, with everything that went over the wire. */
export interface WebhookCall {
  phase: ChainStage
  webhook: string
  request: AdmissionRequest
  /** The answer once it passed the API server's checks. */
  response?: VerifiedResponse
  /** The decoded patch; empty when nothing was to be changed. */
  patch: readonly JsonPatchOperation[]
  /** The API server's error message for a failed call. */
  failure?: string
  ms: number
  /** By how much each counter of `meter` grew during the call. */
  used: Readonly<Record<string, number>>
}

/** The final outcome of one submission. */
export interface Admission {
  allowed: boolean
  /** HTTP status of a refusal; 0 when allowed. */
  code: number
  /** What `kubectl` prints after `Error from server:`; empty when allowed. */
  message: string
  /** The object as it is stored, or as it was when it was refused; null on DELETE. */
  object: JsonObject | null
  calls: readonly WebhookCall[]
  /** The ImageReview of this submission, if ImagePolicyWebhook is on and there was one. */
  imageReviews: readonly ReviewPluginCall[]
  warnings: readonly string[]
  /** Keyed as in the audit log: `<webhook name>/<key>`, plus the API server's own keys. */
  auditAnnotations: Readonly<Record<string, string>>
  ms: number
}

/** A third-party mutating webhook that runs after Countersign's. Returns the changed object. */
export type OtherWebhook = (object: JsonObject) => JsonObject

export interface ApiServerOptions {
  /** PEM; the `caBundle` of both webhooks. */
  ca: string
  /** Absent when the mutating webhook is not configured or does not match. */
  mutating?: CalledWebhook | undefined
  validating?: CalledWebhook | undefined
  /** ImagePolicyWebhook; off when absent. */
  reviewPlugin?: Omit<ReviewPluginOptions, 'ca' | 'now' | 'meter'> | undefined
  /** Epoch milliseconds, for `creationTimestamp`. */
  now: () => number
  /** Counters to read around every call, such as the requests a registry has received. */
  meter?: () => Readonly<Record<string, number>>
}

export interface ApiServer {
  /** Takes one submission through the chain. Never throws for anything a webhook does. */
  admit(submission: Submission, options?: { later?: readonly OtherWebhook[] }): Promise<Admission>
  close(): void
}

/**
 * Emulates kube-apiserver's admission chain, in order: mutating webhook, other webhooks, one
 * reinvocation, generated name and uid, review plugin, validating webhook. Responses are validated
 * as the API server does, with its error messages. Not modelled: matching rules, other in-tree
 * plugins, schema defaulting, and `Retry-After`.
 */
export function createApiServer(options: ApiServerOptions): ApiServer {
  const client = createWebhookClient(options.ca)
  const { ca, now, meter, reviewPlugin } = options
  // Created once, so that its cache is shared by all submissions.
  const plugin =
    reviewPlugin && createReviewPlugin({ ...reviewPlugin, ca, now, ...(meter && { meter }) })
  return {
    admit: (submission, { later = [] } = {}) =>
      new Chain(options, { client, plugin }, submission).run(later),
    close: () => {
      client.close()
      plugin?.close()
    },
  }
}

interface Refusal {
  code: number
  message: string
}

/** The clients that all chains of one API server share. */
interface Backends {
  client: WebhookClient
  plugin: ReviewPlugin | undefined
}

/** One submission on its way through the chain. */
class Chain {
  readonly #options: ApiServerOptions
  readonly #client: WebhookClient
  readonly #plugin: ReviewPlugin | undefined
  readonly #submission: Submission
  readonly #calls: WebhookCall[] = []
  readonly #imageReviews: ReviewPluginCall[] = []
  readonly #warnings = new Set<string>()
  readonly #audit: Record<string, string> = {}
  #object: JsonObject | null

  constructor(options: ApiServerOptions, { client, plugin }: Backends, submission: Submission) {
    this.#options = options
    this.#client = client
    this.#plugin = plugin
    this.#submission = submission
    this.#object = submission.object && copyObject(submission.object)
  }

  async run(later: readonly OtherWebhook[]): Promise<Admission> {
    const started = performance.now()
    const refusal = (await this.#mutate(later)) ?? (await this.#validate())
    return {
      allowed: refusal === undefined,
      code: refusal?.code ?? 0,
      message: refusal?.message ?? '',
      object: this.#object,
      calls: this.#calls,
      imageReviews: this.#imageReviews,
      warnings: [...this.#warnings],
      auditAnnotations: this.#audit,
      ms: performance.now() - started,
    }
  }

  async #mutate(later: readonly OtherWebhook[]): Promise<Refusal | undefined> {
    const webhook = this.#options.mutating
    const refusal = webhook && (await this.#callMutating(webhook, 'mutate'))
    if (refusal !== undefined) return refusal
    const before = this.#object
    for (const change of later) {
      if (this.#object !== null) this.#object = change(copyObject(this.#object))
    }
    // Our own change never makes our own hook run again; a later hook's does, once, when the policy says so.
    const changed = !isDeepStrictEqual(before, this.#object)
    if (webhook?.reinvocationPolicy !== 'IfNeeded' || !changed) return undefined
    return this.#callMutating(webhook, 'reinvoke')
  }

  async #callMutating(webhook: CalledWebhook, phase: ChainStage): Promise<Refusal | undefined> {
    const call = await this.#call(webhook, phase)
    if (call.failure !== undefined || call.response?.allowed === false)
      return this.#refusal(webhook, call)
    if (call.patch.length === 0) return undefined
    if (this.#object === null) {
      const message = `Internal error occurred: admission webhook "${webhook.name}" attempted to modify the object, which is not supported for this operation`
      return { code: 500, message }
    }
    try {
      this.#object = applyPatch(this.#object, call.patch)
      return undefined
    } catch (thrown) {
      // A patch that does not apply refuses the request whatever failurePolicy says.
      return {
        code: 500,
        message: `Internal error occurred: ${messageOf(thrown)}`,
      }
    }
  }

  async #validate(): Promise<Refusal | undefined> {
    if (this.#submission.operation === 'CREATE' && this.#object !== null) {
      this.#object = withStoreFields(this.#object, this.#options.now())
    }
    const refusal = await this.#reviewImages()
    if (refusal !== undefined) return refusal
    const webhook = this.#options.validating
    if (webhook === undefined) return undefined
    const call = await this.#call(webhook, 'validate')
    return this.#refusal(webhook, call)
  }

  /** Reviews the final object. In-tree plugins run before validating webhooks. */
  async #reviewImages(): Promise<Refusal | undefined> {
    const request = toAdmissionRequest(this.#submission, this.#object)
    const reviewed = await this.#plugin?.review(request)
    if (reviewed === undefined) return undefined
    this.#imageReviews.push(reviewed.call)
    Object.assign(this.#audit, reviewed.auditAnnotations)
    return reviewed.refusal
  }

  /** Makes one call and records it, with its warnings and audit annotations (also those of a denial). */
  async #call(webhook: CalledWebhook, phase: ChainStage): Promise<WebhookCall> {
    const request = toAdmissionRequest(this.#submission, this.#object)
    const before = this.#options.meter?.() ?? {}
    const reply = await this.#client.post(webhook, request)
    const used = counterDeltas(before, this.#options.meter?.() ?? {})
    const outcome = reply.ok
      ? readReply(reply.body, request.uid, phase)
      : { failure: `failed to call webhook: ${reply.reason}`, patch: [] }
    const call: WebhookCall = {
      phase,
      webhook: webhook.name,
      request,
      ...outcome,
      ms: reply.ms,
      used,
    }
    this.#calls.push(call)
    for (const warning of call.response?.warnings ?? []) this.#warnings.add(warning)
    for (const [key, value] of Object.entries(call.response?.auditAnnotations ?? {})) {
      this.#audit[`${webhook.name}/${key}`] ??= value
    }
    return call
  }

  #refusal(webhook: CalledWebhook, call: WebhookCall): Refusal | undefined {
    if (call.failure === undefined) return call.response && rejection(webhook, call.response)
    if (webhook.failurePolicy === 'Fail') {
      const text = `failed calling webhook "${webhook.name}": ${call.failure}`
      return { code: 500, message: `Internal error occurred: ${text}` }
    }
    const phase = call.phase === 'validate' ? 'validating' : 'mutation'
    const round = call.phase === 'reinvoke' ? 1 : 0
    this.#audit[`failed-open.${phase}.webhook.admission.k8s.io/round_${round}_index_0`] =
      webhook.name
    return undefined
  }
}

/** Validates a response as the API server does; an invalid one becomes a `failure`. */
function readReply(
  body: string,
  uid: string,
  phase: ChainStage,
): Pick<WebhookCall, 'response' | 'patch' | 'failure'> {
  try {
    const response = verifyResponse(
      parseJson(body),
      uid,
      phase === 'validate' ? 'validate' : 'mutate',
    )
    return { response, patch: response.patch }
  } catch (thrown) {
    return { failure: `${failureKind(thrown)}: ${messageOf(thrown)}`, patch: [] }
  }
}

function failureKind(thrown: unknown): string {
  const code = thrown instanceof AdmissionError ? thrown.code : undefined
  if (code === 'RESPONSE_INVALID') return 'received invalid webhook response'
  if (code === 'PATCH_INVALID') return 'received undecodable patch in webhook response'
  return 'failed to call webhook'
}

function messageOf(thrown: unknown): string {
  return thrown instanceof Error ? thrown.message : String(thrown)
}

/**
 * The error for a webhook's denial, or undefined if it allowed the request. As in the API server,
 * the code is at least 400 and `reason` substitutes for an empty `message`.
 */
function rejection(webhook: CalledWebhook, response: VerifiedResponse): Refusal | undefined {
  if (response.allowed) return undefined
  const { message, reason, code } = response.status ?? {}
  const said = message || reason
  return {
    code: Math.max(typeof code === 'number' ? code : 0, 400),
    message: `admission webhook "${webhook.name}" denied the request${said ? `: ${said}` : ' without explanation'}`,
  }
}

function copyObject(object: JsonObject): JsonObject {
  // The copy of an object is an object.
  return copyJson(object) as JsonObject
}
