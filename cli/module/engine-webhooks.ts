import {
  createEngineClient,
  isEngineCall,
  loadKyvernoPolicies,
  type PolicyContext,
} from '#cli/pages/playground/engine/policies.ts'
import { resemblesKyvernoDocument } from '#shared/tools/apiserver/input/objects.ts'
import type { InputObject } from '#shared/tools/apiserver/source.ts'
import type { WebhookClient } from '#shared/tools/apiserver/webhook-client.ts'
import type { ScanFile } from '#shared/tools/scan/input.ts'

const OFFLINE = 'a policy needs a registry or a cluster; countersign simulate runs it in full'

/** Countersign's webhooks for the Kyverno policies of some files. Other calls go to `otherwise`. */
export async function createEngineWebhooks(
  files: readonly (ScanFile & { objects: InputObject[] })[],
  settings: PolicyContext,
  otherwise: WebhookClient,
) {
  const documents = files.flatMap(({ objects }) => objects.filter(resemblesKyvernoDocument))
  const { policies, cluster, errors, notes } = await loadKyvernoPolicies(files, documents, settings)
  const engine = createEngineClient(policies, Date.now(), OFFLINE)
  const answer: WebhookClient = async (call) =>
    isEngineCall(call) ? { ...(await engine.answer(call)), by: 'Countersign' } : otherwise(call)
  return {
    configurations: cluster,
    errors,
    answer,
    startRequest: engine.startRequest,
    notes: () => [...notes, ...engine.notes()].map(({ message }) => message),
  }
}
