import type { AdmissionRequest, JsonPatchOperation } from '../../admission/types.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import { type RequestView, viewOf } from '../../policy/request-view.ts'
import { bringsImages } from '../../policy/update/new-images.ts'
import type { Isolate } from '../isolate.ts'
import { imagesToPin } from '../pinning.ts'
import type { EngineCall } from '../types.ts'

/**
 * Patches that restore the old object's digests where an update names only the tag, as re-applying
 * a manifest does. Following a moved tag has to be a deliberate change.
 *
 * This covers the images of every policy that pins in such objects. Match conditions and exceptions
 * are ignored: a workload must not restart just because they now exclude it.
 */
export async function keepDigests(
  view: RequestView,
  call: EngineCall,
  isolate: Isolate,
): Promise<JsonPatchOperation[]> {
  const unpinned = view.update?.images.unpinned ?? []
  if (unpinned.length === 0) return []
  const created = viewOf({ ...view.request, operation: 'CREATE', oldObject: null }, view)
  const wanted = new Set<string>()
  for (const each of [view, created]) {
    const policies = await ofAllWebhooks(each.request, call, isolate)
    for (const image of policies.flatMap((policy) => imagesToPin(policy, each))) wanted.add(image)
  }
  return unpinned
    .filter(({ image }) => wanted.has(image))
    .map(({ pointer, before }) => ({ op: 'replace', path: pointer, value: before }))
}

/** True for an UPDATE in which no policy of the cluster finds a new image. */
export async function addsNoImage(
  view: RequestView,
  call: EngineCall,
  isolate: Isolate,
): Promise<boolean> {
  if (view.update === undefined) return false
  return !(await bringsImages(await ofAllWebhooks(view.request, call, isolate), view))
}

/**
 * The matching policies of every webhook. All webhooks must agree on whether an update adds an
 * image, or one would restore the annotations that another has just replaced.
 */
export async function ofAllWebhooks(
  request: AdmissionRequest,
  call: EngineCall,
  { select }: Isolate,
): Promise<PreparedPolicy[]> {
  return [
    ...(await select(request, { ...call, scope: 'ivpol', policies: [] })),
    ...(await select(request, { ...call, scope: 'nivpol', policies: [] })),
  ]
}
