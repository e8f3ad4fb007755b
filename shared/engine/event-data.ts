import { policyKey } from '../policy/types.ts'
import type { Finding } from './finding.ts'
import type { Resolver } from './host-calls/resolver.ts'
import type { Learned } from './host-calls/settled.ts'
import type { AppliedCheck, AppliedPolicy } from './types.ts'

/**
 * The findings of a request as plain data for events. Every member is always set, so that all
 * objects share one shape.
 */
export function appliedPolicies(findings: readonly Finding[], resolver: Resolver): AppliedPolicy[] {
  return findings.map((finding) => {
    const { policy } = finding.prepared
    return {
      policy: policyKey(policy),
      kind: policy.kind,
      autogen: policy.autogen,
      policyHash: policy.hash,
      category: policy.category,
      severity: policy.severity,
      validationActions: policy.validationActions,
      status: finding.failedOpen ? 'warn' : finding.status,
      message: finding.message,
      auditAnnotations: finding.auditAnnotations,
      validationIndex: finding.validationIndex,
      mutated: finding.mutated,
      mutatesAgain: finding.mutatesAgain,
      breaksPin: finding.breaksPin,
      unverified: finding.unverified,
      isExempt: finding.exempt,
      isExcused: finding.excuse && true,
      images: finding.images,
      signed: finding.signed,
      checks: (finding.learned ?? []).map((learned) => toCheck(learned, resolver)),
      reasons: finding.reasons,
      causes: finding.causes,
      exceptions: finding.exceptions ?? [],
      exempted: finding.exempted,
      skippedImages: finding.skippedImages,
      endedExceptions: finding.endedExceptions,
      sameCauseAs: finding.sameCauseAs,
    }
  })
}

function toCheck({ query, settled }: Learned, resolver: Resolver): AppliedCheck {
  const { image, attestor, attestation } = query
  const { status } = settled
  return {
    image,
    attestor,
    attestation,
    status:
      status === 'sealed'
        ? 'verified'
        : status === 'uncovered' || status === 'unusable'
          ? 'inconclusive'
          : status,
    from:
      status === 'sealed' || status === 'uncovered'
        ? 'sealed'
        : resolver.isCached(settled)
          ? 'cached'
          : 'live',
    ...(query.platform && { platformDigest: query.platform.digest }),
    ...(status === 'verified' && { signer: settled.signer, keyVersion: settled.keyVersion }),
    ...(status === 'sealed' && { signer: settled.signer }),
    ...('error' in settled && { error: settled.error }),
  }
}
