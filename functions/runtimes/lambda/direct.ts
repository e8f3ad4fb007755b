import { checkDirectly } from '#functions/check/direct.ts'
import type { App } from '#functions/middleware/http.ts'
import { listTrusted } from '#shared/deployment/trusted.ts'
import { objectAt, stringAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import type { InvocationContext } from './handler.ts'
import { deployment, platform } from './platform.ts'

/** Answers a question of `countersign deploy`. docs/reference/formats.md#direct-invocations has the format. */
export async function answerDirectly(
  app: App,
  event: JsonObject,
  context: InvocationContext,
): Promise<object> {
  if (event.countersign !== 'check') return { trusted: listTrusted(deployment, platform.hash) }
  const check = { cluster: stringAt(event, 'cluster'), pod: objectAt(event, 'pod') }
  const remainingMs = () => context.getRemainingTimeInMillis?.() ?? Number.POSITIVE_INFINITY
  return checkDirectly(app, check, { remainingMs })
}
