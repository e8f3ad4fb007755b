import { imageAnswerer } from '#cli/pages/playground/engine/image-answerer.ts'
import { isImageCall, loadImagePolicies } from '#cli/pages/playground/engine/image-policies.ts'
import type { Answerer } from '#shared/apiserver/answerer.ts'
import { resemblesImagePolicy } from '#shared/apiserver/input/objects.ts'
import type { SimulationInput } from '#shared/apiserver/input/options.ts'
import type { InputObject } from '#shared/apiserver/source.ts'
import type { ScanFile } from '#shared/scan/input.ts'

const OFFLINE =
  'an image policy needs a registry or a cluster; countersign simulate runs it in full'

/** Countersign's webhooks for the image policies of some files. Other calls go to `otherwise`. */
export async function imageWebhooks(
  files: readonly (ScanFile & { objects: InputObject[] })[],
  settings: Pick<SimulationInput, 'minor' | 'namespace'>,
  otherwise: Answerer,
) {
  const documents = files.flatMap(({ objects }) => objects.filter(resemblesImagePolicy))
  const { policies, cluster, faults, notes } = await loadImagePolicies(files, documents, settings)
  const engine = imageAnswerer(policies, Date.now())
  const answer: Answerer = async (call) =>
    isImageCall(call) ? { ...(await engine.answer(call)), by: 'Countersign' } : otherwise(call)
  return {
    configurations: cluster,
    faults,
    answer,
    startRequest: engine.startRequest,
    notes: () => [...notes.map(({ message }) => message), ...engine.notes().map(() => OFFLINE)],
  }
}
