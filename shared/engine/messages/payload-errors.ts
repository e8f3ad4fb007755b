import type { PartialExemption } from '../../policy/exemption.ts'
import { ATTESTATION_CALLS } from '../../policy/host-functions.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import type { RequestView } from '../../policy/request-view.ts'
import type { CallCache } from '../host-calls/call-cache.ts'
import { evaluateKnown, exemptOthers, MAX_REEVALUATED_IMAGES } from './reevaluate.ts'

interface FailedEvaluation {
  prepared: PreparedPolicy
  view: RequestView
  callCache: CallCache
  exemption: PartialExemption | undefined
  /** The images with a verified attestation. */
  attested: readonly string[]
}

/**
 * Names the attestations whose payloads have caused an error of CEL, such as a missing field. The
 * policy is evaluated again for each image alone: the error is the payload's if it comes back with
 * the payload, and not without it.
 */
export function nameFailingPayloads(
  message: string,
  { prepared, view, callCache, exemption, attested }: FailedEvaluation,
): string {
  const failsAlone = (image: string, withheld?: string) => {
    const read = new Set<string>()
    const result = evaluateKnown(prepared, view, exemptOthers([image], exemption), (call, pass) => {
      const [, attestation, ...rest] = call.args
      if (!ATTESTATION_CALLS.has(call.name) || attestation === undefined)
        return callCache.peek(prepared.policy, call, pass)
      const isPayload = call.name === 'extractPayload'
      if (isPayload && attestation === withheld) return { kind: 'error', message: 'withheld' }
      // A policy may take its images from the object, so each of them gets this image's answers.
      const own = { ...call, args: [image, attestation, ...rest] }
      const answer = callCache.peek(prepared.policy, own, pass)
      if (isPayload && answer.kind === 'value') read.add(String(attestation))
      return answer
    })
    return result.status === 'error' && result.message === message ? [...read] : undefined
  }
  const places = attested.slice(0, MAX_REEVALUATED_IMAGES).flatMap((image) => {
    const names = failsAlone(image)?.filter((name) => failsAlone(image, name) === undefined) ?? []
    return names.map((name) => `attestation ${name} of image ${image}`)
  })
  return places.length === 0 ? message : `${message}, in the payload of ${places.join(', and of ')}`
}
