import { listFieldOwners } from '../admission/field-manager.ts'
import { toPointer } from '../admission/pointer.ts'
import type { AdmissionRequest } from '../admission/types.ts'
import { pinnedDigest, withoutDigest } from '../image/pin.ts'
import { objectsAt } from '../json/fields.ts'
import { SEAL_ANNOTATION } from '../seal/annotation.ts'
import { type IncomingSeal, openIncomingSeal } from '../seal/incoming.ts'
import type { EngineRun } from './instance.ts'
import { readLeftDigests, readSealedDigests } from './tag-facts.ts'

const SEAL_POINTER = toPointer(['metadata', 'annotations', SEAL_ANNOTATION])

/** Reads the digests to which earlier calls about this same request have resolved tags. */
export async function readResolvedTags(
  request: AdmissionRequest,
  { facts, opened }: IncomingSeal,
  run: EngineRun,
): Promise<ReadonlyMap<string, string>> {
  if (opened === undefined || !(await isSealedAnew(request, run))) return new Map()
  const digests = new Map([...readLeftDigests(facts), ...readSealedDigests(facts)])
  // In an update, mutate also adds stored digests, from which their tags may have moved on.
  for (const image of (request.operation === 'CREATE' && opened.added) || []) {
    const digest = pinnedDigest(image)
    if (digest !== undefined) digests.set(withoutDigest(image), digest)
  }
  return digests
}

/**
 * True if nothing in the seal can stem from an earlier request. A seal also opens on a copy of its
 * object, and mutate carries its facts over. But the API server enters what a client sends into
 * `managedFields` before it calls a webhook, and never what a webhook adds.
 */
async function isSealedAnew(
  request: AdmissionRequest,
  { call, instance }: EngineRun,
): Promise<boolean> {
  const { object, oldObject } = request
  if (objectsAt(object, 'metadata', 'managedFields').length === 0) return false
  if (listFieldOwners(object, SEAL_POINTER).length > 0) return false
  // An update brings the old object's seal along without becoming its owner.
  const { use } = await openIncomingSeal({ ...request, object: oldObject }, call, instance.options)
  return use.status === 'absent' || use.status === 'refused'
}
