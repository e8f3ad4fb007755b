import type { Live } from '../../../engine/host-calls/types.ts'
import type { AppliedPolicy } from '../../../engine/types.ts'
import { type AdmissionError, type ErrorCode, isOutage } from '../../../errors.ts'
import { replaceDigest } from '../../../image/pin.ts'
import { parseReference } from '../../../image/reference.ts'
import type { ImageReference } from '../../../image/types.ts'
import { isDefaultDeny } from '../../../policy/default-deny.ts'
import { type CompiledPolicy, policyKey } from '../../../policy/types.ts'

// A policy that ends in an error gives no verdict on the image. These functions find out whether an
// outage is the only reason for a failure, or whether the image was also revoked.

/**
 * These errors mean that a registry refused our credentials, or that none are configured. A key
 * service's refusal is not among them, because it may mean that the key was disabled.
 */
const NO_LOGIN: readonly ErrorCode[] = ['REGISTRY_UNAUTHORIZED', 'CONFIG_INVALID']
const NO_ACCESS: readonly ErrorCode[] = [...NO_LOGIN, 'KMS_REFUSED']

function isOutageOrMissingLogin(error: AdmissionError): boolean {
  return isOutage(error) || NO_LOGIN.includes(error.code)
}

/** True if the policy did not pass for a reason other than an outage or missing credentials. */
export function failsRegardlessOfOutage({ status, causes = [] }: AppliedPolicy): boolean {
  if (status === 'pass') return false
  return !(status === 'error' && causes.length > 0 && causes.every(isOutageOrMissingLogin))
}

/** True if an outage or missing credentials may be all that keeps the policy from passing. */
export function isUndecided(result: AppliedPolicy): boolean {
  return result.status !== 'pass' && !failsRegardlessOfOutage(result)
}

/**
 * True if the policy may fail only because signatures are assumed to verify, as a block list always
 * does. Default deny then fails together with a signer's policy that also blocks somebody.
 *
 * @param others the policies that were evaluated together with it, which gave `results`
 */
export function mayFailByAssuming(
  policy: CompiledPolicy | undefined,
  others: readonly CompiledPolicy[],
  results: readonly AppliedPolicy[],
): boolean {
  if (!policy?.moreNeverHurts) return true
  const undecided = results.filter(isUndecided).map((each) => each.policy)
  const isBlocking = (each: CompiledPolicy) =>
    !each.moreNeverHurts && undecided.includes(policyKey(each))
  return isDefaultDeny(policy) && others.some(isBlocking)
}

/**
 * True if a registry refused to show the image. A configured login that cannot be read does not
 * count: the registry was not asked then, which is as good as an outage.
 */
export function lacksLogin({ status, causes = [] }: AppliedPolicy): boolean {
  return status === 'error' && causes.some(({ code }) => code === 'REGISTRY_UNAUTHORIZED')
}

/** True if credentials or a key were refused or missing, so that the image was not verified. */
export function lacksAccess({ status, causes = [] }: AppliedPolicy): boolean {
  return status === 'error' && causes.some(({ code }) => NO_ACCESS.includes(code))
}

/**
 * Returns clients that report success for each verification that an outage or missing credentials
 * prevented. A policy that still fails with them has another cause. Returns undefined if no
 * verification was prevented.
 */
export function assumeVerified(
  live: Live,
  results: readonly AppliedPolicy[],
  policies: readonly CompiledPolicy[],
): Live | undefined {
  const prevented = new Map<string, AdmissionError>()
  for (const { policy: key, checks } of results) {
    const { attestors = [] } = policies.find((each) => policyKey(each) === key) ?? {}
    for (const { image, platformDigest, attestor, attestation, error } of checks) {
      const hash = attestors.find(({ name }) => name === attestor)?.hash
      if (hash && error && isOutageOrMissingLogin(error))
        prevented.set(
          toKey(parseReference(replaceDigest(image, platformDigest)), hash, attestation),
          error,
        )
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
        // The attestation's payload is still unknown, so a policy that reads it gets the original
        // error.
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
