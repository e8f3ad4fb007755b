import { toAdmissionRequest } from '#functions/local/apiserver/submission.ts'
import type { JsonObject } from '#shared/json.ts'
import { annotationOf, SEAL_ANNOTATION } from '#shared/outcome/annotation.ts'
import { sealContext } from '#shared/outcome/context.ts'
import { openSeal, sealOutcomes } from '#shared/outcome/seal.ts'
import type { KeyRing } from '#shared/outcome/types.ts'
import { annotationsOf, metadataOf } from './pod.ts'

/**
 * A Pod of prod-eu with the seal that it would have, had it been admitted so many milliseconds earlier. Built functions go by the real clock and
 * nobody wants to wait for a seal to end, but the demo owns the KMS and so the sealing key. A seal that does not open stays as it is.
 */
export async function backdated(
  object: JsonObject,
  ms: number,
  ring: KeyRing,
): Promise<JsonObject> {
  const { signal } = new AbortController()
  const context = sealContext(
    toAdmissionRequest({ operation: 'CREATE', object }, object),
    'prod-eu',
  )
  const opened = await openSeal(
    annotationOf(object, SEAL_ANNOTATION),
    context,
    ring,
    Date.now(),
    signal,
  )
  if (opened.status !== 'open') return object
  const { outcomes, issuedAt, expiresAt } = opened
  const then = issuedAt - ms
  const seal = sealOutcomes(
    outcomes,
    context,
    await ring.current(then, signal),
    then,
    expiresAt - issuedAt,
  )
  const annotations = { ...annotationsOf(object), [SEAL_ANNOTATION]: seal }
  return { ...object, metadata: { ...metadataOf(object), annotations } }
}
