import { objectsAt, stringAt } from '#shared/json/fields.ts'
import { stringifyJson } from '#shared/json.ts'
import {
  createScriptedClient,
  type ScriptedAnswer,
  scriptedReply,
} from '#shared/tools/apiserver/answers/scripted.ts'
import { readAnswers } from '#shared/tools/apiserver/input/answers.ts'
import type { InputObject } from '#shared/tools/apiserver/source.ts'
import type { WebhookClient } from '#shared/tools/apiserver/webhook-client.ts'
import { isPlainObject, record, refuse } from './arguments.ts'
import { toJsonValue, toPlainJson } from './json.ts'

export const unanswered: WebhookClient = async () => ({
  by: 'nobody',
  type: 'unknown',
  reason: 'no webhook is called over the network; give its answer in the option answers',
})

/** The option `answers`, by webhook name. */
export function createWebhookClients(value: unknown, name: string): Map<string, WebhookClient> {
  const given = Object.entries(record(value, name))
  return new Map(
    given.map(([hook, answer]) => [hook, createWebhookClient(answer, `${name}["${hook}"]`)]),
  )
}

function createWebhookClient(answer: unknown, name: string): WebhookClient {
  if (typeof answer !== 'function') return createScriptedClient({ '*': getScript(answer, name) })
  // If the function throws, the simulation ends. As a failed call, `Ignore` would hide the bug.
  return async (call) => {
    if (call.review === undefined)
      return { by: 'nobody', type: 'unknown', reason: 'a redirect led to a GET without a review' }
    const returned = returnedAnswer(await answer(toPlainJson(call.review)), `the result of ${name}`)
    return { ...scriptedReply(returned, call), by: 'function' }
  }
}

function returnedAnswer(value: unknown, name: string): ScriptedAnswer {
  // A whole review is sent as it is, so that the chain checks it as an API server would.
  if (isPlainObject(value) && ('response' in value || 'kind' in value))
    return { http: { body: toJsonValue(value, name) } }
  const [answer] = isPlainObject(value) || typeof value === 'string' ? getScript(value, name) : []
  return answer ?? refuse(name, 'an answer or an AdmissionReview', value)
}

function getScript(value: unknown, name: string): ScriptedAnswer[] {
  // An undefined `allowed` would be dropped, and the remaining answer would allow.
  for (const each of [value].flat())
    if (isPlainObject(each) && 'allowed' in each && each.allowed === undefined)
      refuse(`${name}.allowed`, 'true or false', undefined)
  const { scripts, errors } = readAnswers(name, stringifyJson({ script: toJsonValue(value, name) }))
  if (errors[0] !== undefined) throw new TypeError(`${name}: ${errors[0].message}`)
  return scripts.script ?? []
}

/** Throws a TypeError for an unknown webhook name, which `*` would otherwise hide. */
export function checkWebhookNames(names: Iterable<string>, objects: readonly InputObject[]): void {
  const webhooks = objects.flatMap(({ object }) => objectsAt(object, 'webhooks'))
  const known = new Set(['*', ...webhooks.map((webhook) => stringAt(webhook, 'name'))])
  const stray = [...names].find((name) => !known.has(name))
  if (stray === undefined) return
  throw new TypeError(
    `answers: no webhook is named "${stray}": expected one of ${[...known].join(', ')}`,
  )
}
