import { denies } from '../../policy/decide.ts'
import { shortenImages } from '../../policy/denial-message.ts'
import { PLATFORMS_ANNOTATION } from '../../policy/platforms.ts'
import type { Finding } from '../finding.ts'
import type { Resolver } from '../host-calls/resolver.ts'
import type { VerificationQuery } from '../host-calls/settled.ts'

/** The missing signatures and attestations of one denial that are looked for on the platforms. */
const MAX_PROBES = 4

/**
 * Says in a denial if the platforms of an index have the signature or attestation that the index
 * lacks. Only summaries change.
 */
export async function pointToPlatforms(
  findings: readonly Finding[],
  resolver: Resolver,
): Promise<Finding[]> {
  const missing = findings.flatMap(listMissing).slice(0, MAX_PROBES)
  const found = await Promise.all(missing.map((query) => resolver.verifiesOnPlatforms(query)))
  return findings.map((finding) => {
    const { policy } = finding.prepared
    const query = missing.find((each, at) => found[at] && each.policy === policy)
    if (query === undefined) return finding
    const what = query.attestation ? `attestation ${query.attestation}` : 'the signature'
    const hint = `each platform of ${shortenImages(query.image)} has ${what}, but not its index: to verify the platforms instead, give policy ${policy.name} the annotation ${PLATFORMS_ANNOTATION}: each`
    return { ...finding, summary: [finding.summary, hint].filter(Boolean).join('; ') }
  })
}

/** A policy that admits the Pod anyway must not delay it. */
function listMissing({
  prepared: { policy },
  status,
  excuse,
  learned = [],
  failures = [],
}: Finding): VerificationQuery[] {
  if (status !== 'fail' || excuse || policy.isPerPlatform || !denies(policy)) return []
  return learned
    .map(({ query }) => query)
    .filter(({ image, attestor, attestation }) =>
      failures.some(
        (each) =>
          each.isUnsigned &&
          each.image === image &&
          each.attestor === attestor &&
          each.attestation === attestation,
      ),
    )
}
