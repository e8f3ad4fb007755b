import { MAX_WEBHOOK_URL_CHARS } from '../../limits/webhook.ts'
import type { WebhookConfiguration, WebhookNote } from './types.ts'

/**
 * Webhook clients that an API server caches per kind of configuration; past that the least recently
 * used reconnect.
 */
const WEBHOOK_CLIENTS = 200

/** URLs that gateways in front of functions would refuse. */
export function longUrls({ kind, webhooks }: WebhookConfiguration): WebhookNote[] {
  return webhooks.flatMap(({ name, clientConfig }, index) => {
    const { length } = clientConfig.url ?? clientConfig.service?.path ?? ''
    if (length <= MAX_WEBHOOK_URL_CHARS) return []
    const message = `the URL of ${name} has ${length} characters, and gateways allow about ${MAX_WEBHOOK_URL_CHARS}: give some of its policies a selector or a timeout of their own`
    return [{ path: `${kind} webhooks[${index}].clientConfig`, message }]
  })
}

/** Warns if there are more distinct client configs than the API server caches clients for. */
export function manyClients({ kind, webhooks }: WebhookConfiguration): WebhookNote[] {
  const called = new Set(webhooks.map(({ clientConfig }) => JSON.stringify(clientConfig)))
  if (called.size <= WEBHOOK_CLIENTS) return []
  const message = `${called.size} webhooks are more than the ${WEBHOOK_CLIENTS} that an API server keeps connections for: policies without timeouts, match conditions and matchPolicy of their own share one`
  return [{ path: kind, message }]
}
