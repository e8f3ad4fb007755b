import { objectsAt, stringAt } from '#shared/apiserver/fields.ts'
import type { WebhookClient } from '#shared/apiserver/webhook-client.ts'
import { parseLeniently } from '#shared/apiserver/webhooks/go-json.ts'

/** The error text of registries and key services under `--offline`. */
const NOT_CALLED = /offline: (\S+ is not|no key service is) asked/

/**
 * Our functions deny what they cannot verify. If `--offline` was the only cause, the verdict is
 * undecided.
 */
export function markOfflineUndecided(answer: WebhookClient): WebhookClient {
  return async (call) => {
    const reply = await answer(call)
    if (reply.type !== 'response' || !isDeniedOffline(reply.body)) return reply
    const reason = 'its verdict needs a registry or key service, which --offline forbids calling'
    return { by: reply.by, type: 'unknown', reason }
  }
}

function isDeniedOffline(body: string): boolean {
  const parsed = parseLeniently(body)
  if ('error' in parsed) return false
  const causes = objectsAt(parsed.value, 'response', 'status', 'details', 'causes')
  return causes.length > 0 && causes.every((cause) => NOT_CALLED.test(stringAt(cause, 'message')))
}
