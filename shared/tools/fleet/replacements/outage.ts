import type { Live } from '../../../engine/host-calls/types.ts'
import type { AppliedPolicy } from '../../../engine/types.ts'
import { type AdmissionError, type ErrorCode, isOutage } from '../../../errors.ts'
import { parseReference } from '../../../image/reference.ts'
import type { ImageReference } from '../../../image/types.ts'
import { type CompiledPolicy, policyKey } from '../../../policy/types.ts'

// An error hides what a policy would have said after it. These functions tell an outage from a
// revocation that happens during one.

/** A registry has refused the caller, or a login is not set up. A key service's refusal may be about the key. */
const NO_LOGIN: readonly ErrorCode[] = ['REGISTRY_UNAUTHORIZED', 'CONFIG_INVALID']
const NO_ACCESS: readonly ErrorCode[] = [...NO_LOGIN, 'KMS_REFUSED']

function isPrevented(error: AdmissionError): boolean {
  return isOutage(error) || NO_LOGIN.includes(error.code)
}

/** True if the policy has not passed, and not only because of an outage or for want of a login. */
export function isRefused({ status, causes = [] }: AppliedPolicy): boolean {
  if (status === 'pass') return false
  return !(status === 'error' && causes.length > 0 && causes.every(isPrevented))
}

/** True if the caller had no login that lets it look. */
export function lacksLogin({ status, causes = [] }: AppliedPolicy): boolean {
  return status === 'error' && causes.some(({ code }) => NO_LOGIN.includes(code))
}

/** True if a login or a key was refused, or is not set up, so that the image itself was not judged. */
export function lacksAccess({ status, causes = [] }: AppliedPolicy): boolean {
  return status === 'error' && causes.some(({ code }) => NO_ACCESS.includes(code))
}

/**
 * Clients for which every verification has succeeded that an outage or a login has prevented here.
 * What fails even then has another cause. Undefined if no verification was prevented.
 */
export function assumeVerified(
  live: Live,
  results: readonly AppliedPolicy[],
  policies: readonly CompiledPolicy[],
): Live | undefined {
  const prevented = new Map<string, AdmissionError>()
  for (const { policy: key, checks } of results) {
    const { attestors = [] } = policies.find((each) => policyKey(each) === key) ?? {}
    for (const { image, attestor, attestation, error } of checks) {
      const hash = attestors.find(({ name }) => name === attestor)?.hash
      if (hash && error && isPrevented(error))
        prevented.set(toKey(parseReference(image), hash, attestation), error)
    }
  }
  if (prevented.size === 0) return undefined
  const verified = { status: 'verified', signer: '', candidates: [] } as const
  const { verifier } = live
  return {
    ...live,
    verifier: {
      ...verifier,
      recall: (image, attestor, cluster) =>
        prevented.has(toKey(image, attestor.hash))
          ? verified
          : verifier.recall(image, attestor, cluster),
      recallAttestation(image, attestation, attestor, cluster) {
        // Its payload stays unknown, so a policy that reads it ends in the same outage.
        const unread = prevented.get(toKey(image, attestor.hash, attestation.name))
        const payload = { blob: { digest: '', size: 0 } }
        return unread
          ? { ...verified, location: '', payload, unread }
          : verifier.recallAttestation(image, attestation, attestor, cluster)
      },
    },
  }
}

function toKey(image: ImageReference, attestorHash: string, attestation?: string): string {
  return JSON.stringify([image, attestorHash, attestation])
}
