import type { AdmissionRequest, JsonPatchOperation } from '../../admission/types.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import { type RequestView, viewOf } from '../../policy/request-view.ts'
import { bringsImages } from '../../policy/update/new-images.ts'
import type { Isolate } from '../isolate.ts'
import { imagesToPin } from '../pinning.ts'
import type { EngineCall } from '../types.ts'

/**
 * Patches that give images back the digest that the old object has and an update leaves out, as a manifest that names a tag does each time it is
 * applied: nothing new is to run, and to take up what the tag means by now is a change that somebody makes. That is so for the images of every
 * policy that pins in such objects. Conditions and exceptions are not asked: an object that they newly leave out must not restart for that.
 */
export async function keepDigests(
  subject: RequestView,
  call: EngineCall,
  isolate: Isolate,
): Promise<JsonPatchOperation[]> {
  const unpinned = subject.update?.images.unpinned ?? []
  if (unpinned.length === 0) return []
  const created = viewOf({ ...subject.request, operation: 'CREATE', oldObject: null }, subject)
  const wanted = new Set<string>()
  for (const each of [subject, created]) {
    const policies = await ofAllWebhooks(each.request, call, isolate)
    for (const image of policies.flatMap((policy) => imagesToPin(policy, each))) wanted.add(image)
  }
  return unpinned
    .filter(({ image }) => wanted.has(image))
    .map(({ pointer, before }) => ({ op: 'replace', path: pointer, value: before }))
}

/** True for an UPDATE in which no policy of the cluster finds a new image. */
export async function isAtRest(
  subject: RequestView,
  call: EngineCall,
  isolate: Isolate,
): Promise<boolean> {
  if (subject.update === undefined) return false
  return !(await bringsImages(await ofAllWebhooks(subject.request, call, isolate), subject))
}

/** All webhooks have to agree on whether an update brings in an image, or one puts back the annotations that another has just replaced. */
async function ofAllWebhooks(
  request: AdmissionRequest,
  call: EngineCall,
  { select }: Isolate,
): Promise<PreparedPolicy[]> {
  return [
    ...(await select(request, { ...call, scope: 'ivpol', policies: [] })),
    ...(await select(request, { ...call, scope: 'nivpol', policies: [] })),
  ]
}
