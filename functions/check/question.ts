import type { Platform } from '#functions/adapters/ports.ts'
import type { App, Bindings } from '#functions/middleware/http.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { objectAt, stringAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { describeVersion } from './describe.ts'
import { checkDirectly } from './direct.ts'

/** These are passed in, because an import would move the deployment out of the entry's own file. */
export interface Instance {
  app: App
  deployment: Deployment
  platform: Platform
}

/** Answers a question of `countersign deploy`. docs/reference/formats.md#direct-invocations has the format. */
export async function answerQuestion(
  { app, deployment, platform }: Instance,
  question: JsonObject,
  bindings: Omit<Bindings, 'body'>,
): Promise<object> {
  if (question.countersign !== 'check') return describeVersion(deployment, platform)
  const check = { cluster: stringAt(question, 'cluster'), pod: objectAt(question, 'pod') }
  return checkDirectly(app, check, bindings)
}
