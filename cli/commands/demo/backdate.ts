import { toAdmissionRequest } from '#cli/http/submission.ts'
import type { JsonObject } from '#shared/json.ts'
import { annotationOf, SEAL_ANNOTATION } from '#shared/seal/annotation.ts'
import { sealContext } from '#shared/seal/context.ts'
import { openSeal, sealOutcomes } from '#shared/seal/seal.ts'
import type { KeyRing } from '#shared/seal/types.ts'
import { annotationsOf, metadataOf } from './pod.ts'

/**
 * Reseals a prod-eu Pod as if it had been admitted `ms` earlier. The built functions use the real
 * clock, so instead of waiting for a seal to expire the demo uses the sealing key in its own KMS. A
 * Pod whose seal does not open is returned unchanged.
 */
export async function backdated(
  object: JsonObject,
  ms: number,
  ring: KeyRing,
): Promise<JsonObject> {
  const { signal } = new AbortController()
  const context = sealContext(toAdmissionRequest({ operation: 'CREATE', object }), 'prod-eu')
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
