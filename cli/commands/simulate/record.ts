import { RECORDING_HEADER } from '#cli/common/path-reader.ts'
import { fromBase64 } from '#shared/bytes.ts'
import { objectAt, stringAt, withFields } from '#shared/json/fields.ts'
import { isJsonObject, type JsonObject } from '#shared/json.ts'
import type { ScriptedAnswer } from '#shared/tools/apiserver/answers/scripted.ts'
import { formatYaml } from '#shared/tools/apiserver/display/yaml.ts'
import type { Simulation } from '#shared/tools/apiserver/types.ts'
import type { HookCall, HookReply } from '#shared/tools/apiserver/webhook-client.ts'
import { parseLeniently, withoutByteOrderMark } from '#shared/tools/apiserver/webhooks/go-json.ts'
import type { SecretMasker } from './secret-masker.ts'

type Answered = Extract<HookReply, { type: 'response' }>

/** The only headers that the API server reads. Others could hold cookies. */
const HEADERS = ['content-type', 'location', 'retry-after']

/** Formats an answers file that replays every webhook's responses. */
export function formatRecording(simulations: readonly Simulation[], masker: SecretMasker): string {
  const scripts = new Map<string, ScriptedAnswer[]>()
  // Responses are replayed in order, and controllers act only after all manifests are submitted.
  const played = [
    ...simulations.filter(({ owner }) => !owner),
    ...simulations.filter(({ owner }) => owner),
  ]
  for (const simulation of played) {
    const mask = masker.maskFor(simulation)
    for (const { call, reply } of simulation.result.steps.flatMap(
      (step) => step.call?.exchanges ?? [],
    )) {
      if (reply.type === 'unknown') continue
      const script = scripts.get(call.webhook) ?? []
      script.push(
        mask.answer(withFields(getAnswer(call, reply), { touch: reply.concurrentChange })),
      )
      scripts.set(call.webhook, script)
    }
  }
  return RECORDING_HEADER + formatYaml(Object.fromEntries(scripts))
}

function getAnswer(call: HookCall, reply: Exclude<HookReply, { type: 'unknown' }>): ScriptedAnswer {
  if (reply.type === 'timeout') return { hang: true }
  const answer =
    reply.type === 'failure'
      ? { error: reply.message }
      : (recordReviewResponse(call, reply) ?? recordHttpResponse(reply))
  return withFields(answer, { delaySeconds: Math.round(reply.ms) / 1000 || undefined })
}

function recordHttpResponse({ status, headers, body }: Answered): ScriptedAnswer {
  const kept = Object.entries(headers).filter(([name]) => HEADERS.includes(name))
  return { http: { status, headers: Object.fromEntries(kept), body } }
}

/**
 * Omits what echoes the request, because a replay has another uid. Undefined if this is no review.
 */
function recordReviewResponse({ review }: HookCall, reply: Answered): ScriptedAnswer | undefined {
  const parsed = parseLeniently(withoutByteOrderMark(reply.body))
  const {
    apiVersion = null,
    kind = null,
    response,
  } = 'value' in parsed ? objectAt(parsed.value) : {}
  if (reply.status > 206 || !isJsonObject(response)) return undefined
  const {
    uid = null,
    allowed = null,
    status,
    warnings,
    auditAnnotations,
    patch,
    patchType,
    ...extra
  } = response
  return withFields(
    {},
    {
      apiVersion: apiVersion === review?.apiVersion ? undefined : apiVersion,
      kind: kind === 'AdmissionReview' ? undefined : kind,
      uid: uid === stringAt(review, 'request', 'uid') ? undefined : uid,
      allowed,
      status,
      warnings,
      auditAnnotations,
      patchType,
      ...(typeof patch === 'string' ? { patchType: patchType ?? null, ...getPatch(patch) } : {}),
      extra: nonEmpty(withFields(extra, { patch: typeof patch === 'string' ? undefined : patch })),
    },
  )
}

/** The patch is kept as text, which preserves the form of its numbers. */
function getPatch(base64: string): ScriptedAnswer {
  const bytes = fromBase64(base64)
  return bytes === undefined ? { patchBase64: base64 } : { patch: new TextDecoder().decode(bytes) }
}

function nonEmpty(object: JsonObject): JsonObject | undefined {
  return Object.keys(object).length > 0 ? object : undefined
}
