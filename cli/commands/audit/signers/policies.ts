import { matchesName, prepareImagePolicies } from '#cli/common/matching.ts'
import { DEFAULT_DENY_NAME, renderDefaultDeny } from '#cli/common/sample-policies/default-deny.ts'
import {
  renderAttestor,
  renderSignerPolicy,
  toRepositoryGlob,
} from '#cli/common/sample-policies/signer-policy.ts'
import { counted } from '#shared/numbers.ts'
import { namesSigner } from '#shared/policy/analysis/signers.ts'
import { annotateProvenance } from '#shared/policy/compile/signer-annotation.ts'
import { isDefaultDeny, isProvenance, type SignerSetting } from '#shared/policy/default-deny.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { takeName } from '#shared/tools/fleet/signers/names.ts'
import { type DraftPolicy, isTrusted } from '#shared/tools/fleet/signers/policies.ts'
import type { SignersReport } from '#shared/tools/fleet/signers/report.ts'
import { findOnlyVersion } from '#shared/tools/fleet/signers/versions.ts'
import { describeStatus } from './text.ts'

/**
 * Renders the policies, and then the documents in `last`, as one YAML file. Text from clusters,
 * registries and certificates is escaped, so that it cannot inject YAML.
 */
export function renderPolicies(
  policies: readonly DraftPolicy[],
  { caution }: SignersReport,
  last: readonly string[],
): string {
  return `# ${caution}\n${[...policies.map(renderPolicy), ...last].join('---\n')}`
}

/**
 * Returns the default-deny policy as a document, unless the project has it already: a second one
 * would fail the images that the exceptions to the first exempt.
 */
export function draftDefaultDeny(
  own: readonly CompiledPolicy[],
  say: (line: string) => void,
): string[] {
  if (own.some((policy) => policy.name === DEFAULT_DENY_NAME && isDefaultDeny(policy))) {
    say(`the policy ${DEFAULT_DENY_NAME} is not printed, because the project has it already`)
    return []
  }
  const taken = new Set(own.map(({ name }) => name))
  return [renderDefaultDeny(takeName(DEFAULT_DENY_NAME, '-', taken))]
}

/**
 * Leaves out the images that one of the project's signers' policies matches. A copy of that policy
 * would go on trusting a key that the project has replaced.
 */
export async function omitMatched(
  report: SignersReport,
  own: readonly CompiledPolicy[],
  setting: SignerSetting,
  say: (line: string) => void,
): Promise<SignersReport> {
  const signers = await prepareImagePolicies(own.filter((each) => namesSigner(each, setting)))
  const matched = new Set(
    report.owners
      .flatMap(({ images }) => images)
      .filter(({ image }) => signers.some((policy) => matchesName(policy, image))),
  )
  if (matched.size > 0)
    say(`left out ${counted(matched.size, 'image')} that a signer's policy matches already`)
  const owners = report.owners.map(({ owner, images }) => ({
    owner,
    images: images.filter((each) => !matched.has(each)),
  }))
  return { ...report, owners }
}

function renderPolicy(policy: DraftPolicy): string {
  const { name, annotations, repositories, credentials, attestors, others } = policy
  const { attestations, conditions } = toConditions(policy)
  return renderSignerPolicy({
    comments: [
      ...others.map((each) => `Not known to pass: ${each.image} (${describeStatus(each)})`),
      ...listOtherTypes(policy).map(
        (type) => `An attestation of type ${type} is not known to say who made an image.`,
      ),
    ],
    name,
    annotations: { ...annotations, ...annotateProvenance(attestations) },
    action: 'Audit',
    globs: repositories.map(toRepositoryGlob),
    credentials,
    attestors: attestors.flatMap(renderAttestor),
    attestations,
    conditions,
    signer: 'its publisher',
  })
}

/**
 * Returns the policy's attestations, and one CEL condition for each accepted signature or
 * attestation. A condition is true if the image lacks it.
 */
function toConditions({ accepted }: DraftPolicy) {
  const taken = new Set<string>()
  const attestations: { name: string }[] = []
  const conditions = accepted.map(({ attestation, attestors }) => {
    const list = `[${attestors.map((name) => `attestors.${name}`).join(', ')}]`
    if (attestation === undefined) return `verifyImageSignatures(image, ${list}) == 0`
    const [[kind, type] = []] = Object.entries(attestation)
    const name = takeName(type?.includes('provenance') ? 'provenance' : 'attestation', '_', taken)
    attestations.push({ name, [`${kind}`]: { type } })
    return `verifyAttestationSignatures(image, attestations.${name}, ${list}) == 0`
  })
  return { attestations, conditions }
}

/** The types of attestation, other than provenance, by which an image can pass the policy. */
function listOtherTypes({ accepted }: DraftPolicy): string[] {
  return accepted.flatMap(({ attestation }) => {
    if (attestation === undefined) return []
    const type = 'intoto' in attestation ? attestation.intoto : attestation.referrer
    return isProvenance(type) ? [] : [type]
  })
}

/** Names each policy that passes images which default deny does not. */
export function describeUnknownMakers(policies: readonly DraftPolicy[]): string[] {
  return policies.flatMap((policy) =>
    listOtherTypes(policy).map(
      (type) =>
        `policy ${policy.name} accepts an attestation of type ${type}, which is not known to say who made an image. Under default deny, an image that has nothing else needs an exception`,
    ),
  )
}

/** Says how many images the policies cover, and names those that they do not. */
export function describeCoverage(
  policies: readonly DraftPolicy[],
  { owners }: SignersReport,
): string[] {
  const others = new Set(policies.flatMap((each) => each.others))
  const images = owners.flatMap((each) => each.images)
  const left = images.filter((each) => !isTrusted(each))
  return [
    `${counted(policies.length, 'policy', 'policies')} for ${images.length - left.length} of ${counted(images.length, 'image')}`,
    ...left.map((each) => {
      const fate = others.has(each) ? 'may fail the policy for its repository' : 'has no policy'
      return `${each.image} ${fate}: ${describeStatus(each)}`
    }),
  ]
}

/** Names each policy that may deny the next release of a signer that it trusts. */
export function describeOnlyVersions(
  policies: readonly DraftPolicy[],
  { identities }: SignersReport,
): string[] {
  const seen = identities.flatMap(({ subjects }) => subjects)
  return policies.flatMap(({ name, attestors }) =>
    attestors.flatMap(({ attestor }) => {
      const version = 'cosign' in attestor ? findOnlyVersion(attestor.cosign, seen) : undefined
      if (version === undefined) return []
      return `policy ${name} may fail the next release: its attestor ${attestor.name} accepts only what was signed at ${version}. Widen that attestor, or print the policy again before you upgrade`
    }),
  )
}
