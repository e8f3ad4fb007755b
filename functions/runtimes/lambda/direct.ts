import type { Platform } from '#functions/adapters/ports.ts'
import { describeVersion } from '#functions/check/describe.ts'
import { checkDirectly } from '#functions/check/direct.ts'
import type { App } from '#functions/middleware/http.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { objectAt, stringAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import type { InvocationContext } from './handler.ts'

/** These are passed in, because an import would move the deployment out of the entry's own file. */
interface Instance {
  app: App
  deployment: Deployment
  platform: Platform
}

/** Answers a question of `countersign deploy`. docs/reference/formats.md#direct-invocations has the format. */
export async function answerDirectly(
  { app, deployment, platform }: Instance,
  event: JsonObject,
  context: InvocationContext,
): Promise<object> {
  if (event.countersign !== 'check') return describeVersion(deployment, platform)
  const check = { cluster: stringAt(event, 'cluster'), pod: objectAt(event, 'pod') }
  const remainingMs = () => context.getRemainingTimeInMillis?.() ?? Number.POSITIVE_INFINITY
  return checkDirectly(app, check, { remainingMs })
}
