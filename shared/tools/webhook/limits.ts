import { utf8 } from '../../bytes.ts'
import { WRITE_TIMEOUT_MS } from '../../limits/api-server.ts'
import { KIB } from '../../limits/units.ts'
import { MAX_WEBHOOK_URL_CHARS } from '../../limits/webhook.ts'
import { NOT_PASSING } from '../apiserver/verified-list.ts'
import { estimateCompileMs, MAX_COMPILE_MS } from './compile-time.ts'
import { appliesMutations } from './mutating.ts'
import type { WebhookConfiguration, WebhookNote } from './types.ts'

/**
 * Webhook clients that an API server caches per kind of configuration; past that the least recently
 * used reconnect.
 */
const WEBHOOK_CLIENTS = 200

/** URLs that gateways in front of functions would refuse. */
export function checkUrlLengths({ kind, webhooks }: WebhookConfiguration): WebhookNote[] {
  return webhooks.flatMap((webhook, index) => {
    const { name, clientConfig } = webhook
    const { length } = clientConfig.url ?? clientConfig.service?.path ?? ''
    if (length <= MAX_WEBHOOK_URL_CHARS) return []
    // Any other webhook has a short name by now, which is long only if it has a thousand ranges.
    const advice = appliesMutations(webhook)
      ? 'give some of its MutatingPolicies a webhookConfiguration.timeoutSeconds, and so a webhook of their own'
      : 'use a shorter endpoint, or start the names of its policies alike, so that they sort together'
    const message = `the URL of ${name} has ${length} characters, and gateways allow about ${MAX_WEBHOOK_URL_CHARS}: ${advice}`
    return [{ path: `${kind} webhooks[${index}].clientConfig`, message }]
  })
}

/** The API server's limit for all annotations of an object, in bytes. */
const MAX_ANNOTATION_BYTES = 256 * KIB

/** `kubectl apply` keeps a copy of the object in an annotation, which long conditions can overfill. */
export function checkSizeForApply(configuration: WebhookConfiguration): WebhookNote[] {
  if (utf8(JSON.stringify(configuration)).length < MAX_ANNOTATION_BYTES - KIB) return []
  const message =
    'is too large for the annotation of kubectl apply: use `kubectl apply --server-side` or `countersign sync`'
  return [{ path: configuration.kind, message }]
}

/** Warns if there are more distinct client configs than the API server caches clients for. */
export function checkClientCount({ kind, webhooks }: WebhookConfiguration): WebhookNote[] {
  const called = new Set(webhooks.map(({ clientConfig }) => JSON.stringify(clientConfig)))
  if (called.size <= WEBHOOK_CLIENTS) return []
  const message = `${called.size} webhooks are more than the ${WEBHOOK_CLIENTS} that an API server keeps connections for: policies without timeouts, match conditions and matchPolicy of their own share one`
  return [{ path: kind, message }]
}

/**
 * Reports match conditions that an API server would be slow to compile. Those of the verified list
 * give way before that, so these are the policies' own.
 */
export function checkCompileTime({ kind, webhooks }: WebhookConfiguration): {
  notes: WebhookNote[]
  errors: WebhookNote[]
} {
  const ms = webhooks
    .flatMap(({ matchConditions = [] }) => matchConditions)
    .filter(({ name }) => name !== NOT_PASSING)
    .reduce((sum, { expression }) => sum + estimateCompileMs(expression), 0)
  if (ms <= MAX_COMPILE_MS) return { notes: [], errors: [] }
  const message = `its match conditions may take an API server ${Math.round(ms / 1000)} seconds to compile, and requests wait for that after each change: shorten the longest matchConditions of the policies, such as by one \`in\` for many \`==\`, or write them into the validations`
  const found = [{ path: kind, message }]
  return ms > WRITE_TIMEOUT_MS ? { notes: [], errors: found } : { notes: found, errors: [] }
}
