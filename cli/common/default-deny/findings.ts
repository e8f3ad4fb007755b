import {
  listWebhookSetups,
  type ProjectOrPolicies,
  TARGET,
  type WebhookSetup,
} from '#cli/common/webhooks/setups.ts'
import type { Diagnostic } from '#shared/errors.ts'
import { listUncovered } from '#shared/policy/analysis/glob-coverage.ts'
import { namesSigner, verifiesAnything } from '#shared/policy/analysis/signers.ts'
import { listUnlistedAttestations } from '#shared/policy/analysis/sufficient-attestations.ts'
import { denies } from '#shared/policy/decide.ts'
import { isDefaultDeny } from '#shared/policy/default-deny.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import type { Attestation } from '#shared/signature/types.ts'
import { distinct } from '#shared/tools/grouped.ts'
import { mayOverlap } from '#shared/tools/webhook/default-deny.ts'
import { groupPolicySources, type PolicySource } from '#shared/tools/webhook/sources.ts'
import { explainUnlisted, namesBuilder } from './attestations.ts'
import { explainMissedRequests } from './missed-requests.ts'
import type { Obstacle } from './obstacle.ts'

/** A policy that verifies images which a default-deny policy gets. */
interface Verifier {
  source: PolicySource
  /** The attestations by which an image can pass it, and which its annotation does not list. */
  unlisted: readonly Attestation[]
}

/** Names each policy that a default-deny policy does not count as its author expects. */
export async function findDefaultDenyMistakes(subject: ProjectOrPolicies): Promise<Diagnostic[]> {
  const setups = listWebhookSetups(subject, { target: TARGET })
  return distinct((await Promise.all(setups.map(findInSetup))).flat())
}

async function findInSetup({ policies }: WebhookSetup): Promise<Diagnostic[]> {
  const sources = groupPolicySources(policies).sources.filter(({ route }) => route === 'ivpol')
  const verifying = await Promise.all(
    sources
      .filter(({ base }) => verifiesAnything(base))
      .map(async (source) => ({
        source,
        unlisted: await listUnlistedAttestations(source.base),
      })),
  )
  return sources
    .filter(({ base }) => isDefaultDeny(base))
    .flatMap((defaultDeny) => {
      const verifiers = verifying.filter(({ source }) => mayOverlap(defaultDeny.base, source.base))
      const signers = verifiers.filter((each) => namesSigner(each.source.base))
      return [
        ...warnOfUncounted(signers, defaultDeny),
        ...verifiers
          .filter(({ unlisted }) => unlisted.length > 0)
          .flatMap((each) => warnOfUnlisted(each, signers, defaultDeny)),
      ]
    })
}

/** Warns of images whose only policy rests on an attestation that does not count. */
function warnOfUnlisted(
  { source: { base }, unlisted }: Verifier,
  signers: readonly Verifier[],
  defaultDeny: PolicySource,
): Diagnostic[] {
  if (base.signerAttestations !== undefined) return []
  // Without `required`, a policy such as one for scans does not claim to say which images may run.
  if (!base.required && !unlisted.some(namesBuilder)) return []
  // A signer that does not count has a warning of its own.
  const others = signers.map(({ source }) => source.base).filter((each) => each !== base)
  const images = listUncovered(base, defaultDeny.base, others)
  if (images.length === 0) return []
  const which = `images that pass policy ${base.name} by an attestation alone`
  return [toWarning(base, defaultDeny, which, explainUnlisted(base, unlisted, images))]
}

/** Warns of each signer's policy that does not always count, unless one that does covers its images. */
function warnOfUncounted(signers: readonly Verifier[], defaultDeny: PolicySource): Diagnostic[] {
  const examined = signers.map((signer) => {
    const { base } = signer.source
    const images = `the images of policy ${base.name}, even signed ones`
    const warnings = [
      ...explainUncounted(base, defaultDeny.base).map((each) =>
        toWarning(base, defaultDeny, images, each),
      ),
      ...explainMissedRequests(signer.source, defaultDeny).map((each) =>
        toWarning(
          base,
          defaultDeny,
          `${images}, in requests that ${base.name} does not match`,
          each,
        ),
      ),
    ]
    return { base, warnings }
  })
  const counting = examined.filter(({ warnings }) => warnings.length === 0).map(({ base }) => base)
  return examined.flatMap(({ base, warnings }) =>
    warnings.length > 0 && listUncovered(base, defaultDeny.base, counting).length > 0
      ? warnings
      : [],
  )
}

function toWarning(
  policy: CompiledPolicy,
  { base: defaultDeny }: PolicySource,
  images: string,
  { field, why, fix }: Obstacle,
): Diagnostic {
  const verb = denies(defaultDeny) ? 'denies' : 'would deny'
  const message = `policy ${defaultDeny.name} ${verb} ${images}, because ${why}: ${fix}`
  return { path: `${policy.source}:1`, field, message, policy: policy.name }
}

/** Explains why a signer's policy counts in no request. */
function explainUncounted(signer: CompiledPolicy, defaultDeny: CompiledPolicy): Obstacle[] {
  if (!denies(defaultDeny) || denies(signer)) return []
  const why = 'only the verifications of a policy that denies count'
  const fix = `set the validationActions of ${signer.name} to [Deny]. To admit an image that fails it, add an exception that names both policies`
  return [{ field: 'spec.validationActions', why, fix }]
}
