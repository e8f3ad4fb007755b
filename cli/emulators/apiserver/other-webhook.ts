import { scriptedReply } from '#shared/apiserver/answers/scripted.ts'
import { fieldAt } from '#shared/apiserver/fields.ts'
import type { HookCall, HookReply } from '#shared/apiserver/webhook-client.ts'
import { isJsonEqual, isJsonObject, type JsonObject } from '#shared/json.ts'

/** A third-party mutating webhook. Returns the changed object and leaves its argument alone. */
export type OtherWebhook = (object: JsonObject) => JsonObject

/** Allows, with a patch that replaces each of `metadata`, `spec` and the like that has changed. */
export function replyOf(change: OtherWebhook, call: HookCall): HookReply {
  const before = fieldAt(call.review, 'request', 'object')
  if (!isJsonObject(before)) return scriptedReply({}, call)
  const after = change(before)
  const patch = Object.keys({ ...before, ...after })
    .filter((key) => !isJsonEqual(before[key] ?? null, after[key] ?? null))
    .map((key) => ({ op: 'add', path: `/${key}`, value: after[key] ?? null }))
  return scriptedReply({ patch }, call)
}
