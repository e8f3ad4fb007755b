import { admitted } from '../admission/response.ts'
import type { AdmissionRequest, Decision, JsonPatchOperation } from '../admission/types.ts'
import { type AdmissionError, toPublicError } from '../errors.ts'
import { listUnsealedAdded } from '../seal/added-digests.ts'
import {
  annotationPatch,
  getAnnotation,
  OUTCOMES_ANNOTATION,
  type OutcomeAnnotations,
  SEAL_ANNOTATION,
  UNSEALED_ANNOTATION,
} from '../seal/annotation.ts'
import { emptySeal } from '../seal/incoming.ts'
import type { EngineDecision } from './types.ts'

// These functions say which outcomes and seal an object has after the mutate phase.

/**
 * An UPDATE without a new image keeps the old object's annotations. Otherwise re-applying a
 * manifest would change the object, and controllers that copy annotations would loop.
 */
export function keepAnnotations(request: AdmissionRequest): EngineDecision {
  const annotations = {
    outcomes: getAnnotation(request.oldObject, OUTCOMES_ANNOTATION),
    seal: getAnnotation(request.oldObject, SEAL_ANNOTATION),
    unsealed: getAnnotation(request.oldObject, UNSEALED_ANNOTATION),
  }
  return admitted({
    patch: annotationsOn(request, annotations),
    record: { pinned: 0, kept: 0, sealed: false },
  })
}

/** A subresource stores only its own part of the object, so that annotations on it would be lost or refused. */
export function annotationsOn(
  request: AdmissionRequest,
  values: OutcomeAnnotations,
): JsonPatchOperation[] {
  return (request.subResource ?? '') === '' ? annotationPatch(request.object, values) : []
}

/** After an error nothing was proved, so incoming outcomes and seal are removed. The digests of earlier calls stay. */
export function unmutated(request: AdmissionRequest, error: AdmissionError): Decision {
  const added = listUnsealedAdded(request, emptySeal({ status: 'unused' }))
  return admitted({
    patch: annotationsOn(request, { unsealed: added.join(' ') || undefined }),
    warnings: [`images were not pinned: ${toPublicError(error).message}`],
    record: { error: error.code, message: error.message },
  })
}
