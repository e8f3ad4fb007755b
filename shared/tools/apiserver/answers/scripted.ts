import { toBase64, utf8 } from '../../../bytes.ts'
import { objectAt, stringAt } from '../../../json/fields.ts'
import { isJsonObject, type JsonObject, type JsonValue, stringifyJson } from '../../../json.ts'
import type { HookCall, HookReply, WebhookClient } from '../webhook-client.ts'

/**
 * What a webhook does, as a difference from a correct answer that allows at once.
 *
 * - `allowed`, `status`, `warnings`, `auditAnnotations`, `uid`, `patchType`, `apiVersion`, `kind`,
 *   `response`: that member of the answer; null leaves it out. `extra` adds more to `response`.
 * - `patch`: operations, or their text. `patchBase64` is sent as it is.
 * - `code`: another HTTP status. `text`: sent as text/plain. `http`: `{status, headers, body}` in
 *   place of a review.
 * - `delaySeconds`, `hang`, `close`, and `error` for any other failure of the connection.
 * - `touch`: a merge patch that another client applies to the stored object in the meantime.
 */
export type ScriptedAnswer = JsonObject

/**
 * Answers by webhook name, then by `*`. Each webhook goes through its list call by call, and
 * repeats the last entry.
 */
export function createScriptedClient(
  scripts: Readonly<Record<string, readonly ScriptedAnswer[]>>,
  otherwise?: WebhookClient,
): WebhookClient {
  const byName = new Map(Object.entries(scripts))
  const turns = new Map<string, number>()
  return async (call) => {
    const script = byName.get(call.webhook) ?? byName.get('*') ?? []
    const turn = turns.get(call.webhook) ?? 0
    turns.set(call.webhook, turn + 1)
    const answer = script[turn] ?? script.at(-1)
    if (answer !== undefined) return scriptedReply(answer, call)
    return otherwise?.(call) ?? { by: 'nobody', type: 'unknown', reason: 'no answer is scripted' }
  }
}

export function scriptedReply(answer: ScriptedAnswer, call: Pick<HookCall, 'review'>): HookReply {
  const { touch, hang, close, http, code, text, delaySeconds } = answer
  const common = { by: 'scripted', ...(isJsonObject(touch) && { concurrentChange: touch }) }
  if (hang) return { ...common, type: 'timeout' }
  const ms = Math.max(Number(stringifyJson(delaySeconds ?? 0)) * 1000, 0) || 0
  const message = close ? 'EOF' : stringAt(answer, 'error')
  if (message !== '') return { ...common, type: 'failure', message, ms }
  const sent = isJsonObject(http) ? http : { body: getReview(answer, call.review) }
  const headers = Object.entries(objectAt(http, 'headers'))
  return {
    ...common,
    type: 'response',
    status: Number(sent.status ?? code ?? 200),
    headers: {
      'content-type': text ? 'text/plain' : 'application/json',
      ...Object.fromEntries(
        headers.map(([name, value]) => [name.toLowerCase(), readTextOrEmpty(value)]),
      ),
    },
    body: readTextOrEmpty(sent.body ?? ''),
    ms,
  }
}

const RESPONSE_MEMBERS = ['uid', 'allowed', 'status', 'patchType', 'warnings', 'auditAnnotations']

function getReview(answer: ScriptedAnswer, asked: JsonObject | undefined): JsonObject {
  const patch =
    answer.patch === undefined ? answer.patchBase64 : toBase64(utf8(readTextOrEmpty(answer.patch)))
  const correct = {
    uid: stringAt(asked, 'request', 'uid'),
    allowed: true,
    ...(patch !== undefined && { patch, patchType: 'JSONPatch' }),
  }
  const review = {
    apiVersion: stringAt(asked, 'apiVersion'),
    kind: 'AdmissionReview',
    response: { ...overridden(correct, answer, RESPONSE_MEMBERS), ...objectAt(answer, 'extra') },
  }
  return overridden(review, answer, Object.keys(review))
}

function overridden(base: JsonObject, answer: ScriptedAnswer, keys: readonly string[]): JsonObject {
  const given = Object.entries(answer).filter(([key]) => keys.includes(key))
  const members = Object.entries({ ...base, ...Object.fromEntries(given) })
  return Object.fromEntries(members.filter(([, value]) => value !== null))
}

function readTextOrEmpty(value: JsonValue): string {
  return typeof value === 'string' ? value : stringifyJson(value)
}
