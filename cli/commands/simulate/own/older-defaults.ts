import { readExplanation } from '#cli/common/explanation.ts'
import { hashDeployment } from '#shared/deployment/create.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { objectAt } from '#shared/json/fields.ts'
import type { HookReply, WebhookClient } from '#shared/tools/apiserver/webhook-client.ts'
import { listAffectedByDefaults, noteOlderDefaults } from '#shared/tools/older-defaults.ts'
import type { SimulateSession } from '../options.ts'

/**
 * Adds a note where functions without a config fail an image that an older project may admit.
 *
 * @param start starts the functions of another deployment
 */
export async function withOlderDefaultsNotes(
  answer: WebhookClient,
  { config, policies }: Deployment,
  start: (older: Deployment) => Promise<WebhookClient>,
  { notes }: SimulateSession,
): Promise<WebhookClient> {
  const affected = listAffectedByDefaults(policies)
  if (affected.size === 0) return answer
  const clusters = config.clusters.map(({ needsSignerAnnotation: _, ...older }) => older)
  const answerAsOlder = await start(await hashDeployment({ ...config, clusters }, policies))
  return async (call) => {
    const reply = await answer(call)
    if (call.phase !== 'validate') return reply
    const object = objectAt(call.review, 'request', 'object')
    const found = await noteOlderDefaults(affected, object, listResults(reply), async () =>
      listResults(await answerAsOlder(call)),
    )
    for (const note of found) notes.add(note)
    return reply
  }
}

function listResults(reply: HookReply) {
  return (reply.type === 'response' && readExplanation(reply.body)?.policies) || []
}
