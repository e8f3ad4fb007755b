import { checkDirectly } from '#functions/check/direct.ts'
import type { App } from '#functions/middleware/http.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { listTrusted } from '#shared/deployment/trusted.ts'
import { objectAt, stringAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import type { HashPort } from '#shared/ports.ts'
import type { InvocationContext } from './handler.ts'

/** These are passed in, because an import would move the deployment out of the entry's own file. */
interface Instance {
  app: App
  deployment: Deployment
  hash: HashPort
}

/** Answers a question of `countersign deploy`. docs/reference/formats.md#direct-invocations has the format. */
export async function answerDirectly(
  { app, deployment, hash }: Instance,
  event: JsonObject,
  context: InvocationContext,
): Promise<object> {
  if (event.countersign !== 'check') return { trusted: listTrusted(deployment, hash) }
  const check = { cluster: stringAt(event, 'cluster'), pod: objectAt(event, 'pod') }
  const remainingMs = () => context.getRemainingTimeInMillis?.() ?? Number.POSITIVE_INFINITY
  return checkDirectly(app, check, { remainingMs })
}
