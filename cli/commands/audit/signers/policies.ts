import { quoteForShell } from '#cli/common/output/shell.ts'
import { findKnownType } from '#cli/common/printed-policy/attestation-types.ts'
import {
  describeReleaseConditions,
  listReleaseConditions,
} from '#cli/common/printed-policy/one-release.ts'
import {
  getFile,
  listMatchingSigners,
  listOverlappingSigners,
  type Project,
} from '#cli/common/printed-policy/project.ts'
import { renderPrintedPolicy } from '#cli/common/printed-policy/render.ts'
import { describeStrangers } from '#cli/common/printed-policy/warnings.ts'
import { DEFAULT_DENY_NAME, renderDefaultDeny } from '#cli/common/sample-policies/default-deny.ts'
import { toRepositoryGlob } from '#cli/common/sample-policies/signer-policy.ts'
import { counted } from '#shared/numbers.ts'
import { addOtherNames } from '#shared/policy/analysis/other-names.ts'
import { denies } from '#shared/policy/decide.ts'
import { isDefaultDeny, isProvenance } from '#shared/policy/default-deny.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { takeName } from '#shared/take-name.ts'
import {
  describeSharedNames,
  listDraftAccounts,
  listTrustedAccounts,
} from '#shared/tools/fleet/signers/accounts.ts'
import { SIGNED_ATTESTATION_MANIFESTS } from '#shared/tools/fleet/signers/attestation-manifests.ts'
import type { DraftPolicy } from '#shared/tools/fleet/signers/policies.ts'
import { widenSubject } from '#shared/tools/fleet/signers/refs.ts'
import {
  getTypeName,
  type ListedImage,
  type SignersReport,
} from '#shared/tools/fleet/signers/report.ts'
import { describeStatus } from './text.ts'

/**
 * Renders the policies, and then the documents in `last`, as one YAML file. Text from clusters,
 * registries and certificates is escaped, so that it cannot inject YAML.
 */
export function renderPolicies(
  policies: readonly DraftPolicy[],
  report: SignersReport,
  { scope, copies }: Project,
  last: readonly string[],
): string {
  const render = (policy: DraftPolicy) =>
    renderPrintedPolicy({
      ...policy,
      comments: policy.others.map(
        (each) => `Not known to pass: ${each.image} (${explainImage(each)})`,
      ),
      action: 'Audit',
      // A default-deny policy that is printed with them has the usual scope.
      scope: last.length > 0 ? undefined : scope,
      globs: listGlobs(policy.repositories, copies),
    })
  return `# ${report.caution}\n${[...policies.map(render), ...last].join('---\n')}`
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
export function omitMatched(
  report: SignersReport,
  project: Project,
  say: (line: string) => void,
): SignersReport {
  const matched = new Set(
    listImages(report).filter(({ image }) => listMatchingSigners(project, image).length > 0),
  )
  if (matched.size > 0)
    say(`left out ${counted(matched.size, 'image')} that a signer's policy matches already`)
  const owners = report.owners.map(({ owner, images }) => ({
    owner,
    images: images.filter((each) => !matched.has(each)),
  }))
  return { ...report, owners }
}

/** Says how many images the policies cover, and names those that they do not. */
export function describeCoverage(
  policies: readonly DraftPolicy[],
  report: SignersReport,
): string[] {
  const passing = new Set(policies.flatMap((each) => each.images))
  const others = new Set(policies.flatMap((each) => each.others))
  const images = listImages(report)
  return [
    `${counted(policies.length, 'policy', 'policies')} for ${passing.size} of ${counted(images.length, 'image')}`,
    ...images
      .filter((each) => !passing.has(each))
      .map((each) => {
        const fate = others.has(each) ? 'may fail the policy for its repository' : 'has no policy'
        const isPrintable = !others.has(each) && findKnownType(getOtherType(each) ?? '')
        const line = isPrintable && formatLine(each, report, ['--print-policy'])
        return `${each.image} ${fate}: ${explainImage(each)}${line ? `. If its publisher has signed that, run: ${line}` : ''}`
      }),
  ]
}

/** Says where the policies accept more or less than the releases of their signers. */
export function describePolicies(
  policies: readonly DraftPolicy[],
  report: SignersReport,
  project: Project,
  outputFile: string,
): string[] {
  const { defaultDeny } = project
  const notes = policies.flatMap((policy) => [
    ...policy.attestors.flatMap((each) => describeStrangers(policy.name, each)),
    ...describeOneRelease(policy, report, project, outputFile),
    ...describeSecondSigners(policy, project),
  ])
  notes.push(...describeNewOwners(policies, project))
  const isDenied = (each: ListedImage) => !listMatchingSigners(project, each.image).some(denies)
  const { length } = policies.flatMap(({ images }) => images).filter(isDenied)
  if (defaultDeny && denies(defaultDeny) && length > 0)
    notes.push(
      `${defaultDeny.name} still denies ${length === 1 ? 'the image' : `the ${length} images`}, because the printed policies have Audit. Review them, and change that to Deny`,
    )
  return [...new Set(notes)]
}

/** Names the policies for an owner whose name stands for another account too, here or in the project. */
function describeNewOwners(policies: readonly DraftPolicy[], { signers }: Project): string[] {
  const listOwn = ({ attestors }: DraftPolicy) =>
    attestors.flatMap(({ attestor }) => listDraftAccounts(attestor))
  const trusted = signers.flatMap(({ policy }) => listTrustedAccounts(policy))
  const shared = describeSharedNames([...policies.flatMap(listOwn), ...trusted])
  return policies.flatMap((policy) =>
    listOwn(policy)
      .flatMap(({ name }) => shared.get(name) ?? [])
      .map(
        (each) =>
          `policy ${policy.name} may trust a stranger, because ${each}. Ask the vendor which is its own, and delete the attestors with another sourceRepositoryOwnerIdentifier`,
      ),
  )
}

function describeOneRelease(
  { name, attestors, images, repositories }: DraftPolicy,
  report: SignersReport,
  { copies }: Project,
  outputFile: string,
): string[] {
  const isSaved = outputFile !== '-'
  // A signer is added to a policy only if the line names all of its images.
  const globs = listGlobs(repositories, copies)
  const target = [
    ...['--add-to', isSaved ? outputFile : 'FILE'],
    ...globs.flatMap((each) => ['--images', each]),
  ]
  return attestors.flatMap(({ attestor }) => {
    const conditions = listReleaseConditions(attestor)
    if (conditions.length === 0) return []
    const image = images.find(({ identities }) => identities.includes(attestor.name))
    const line = image && formatLine({ ...image, identities: [attestor.name] }, report, target)
    const advice = line
      ? `For other releases too, ${isSaved ? '' : 'save the policies as FILE, and '}run: ${line}`
      : 'Widen that attestor before you upgrade'
    return `policy ${name} may fail the next release: its attestor ${attestor.name} ${describeReleaseConditions(conditions)}. ${advice}`
  })
}

/** Two policies with a signer each deny every image that has only one of the two signatures. */
function describeSecondSigners(draft: DraftPolicy, project: Project): string[] {
  const { name, images, repositories } = draft
  const lacking = images.flatMap(({ image, attestors }) =>
    listMatchingSigners(project, image).filter(
      (other) => !attestors.some((each) => each.startsWith(`${other.name}/`)),
    ),
  )
  const globs = listGlobs(repositories, project.copies)
  const overlaps = listOverlappingSigners(project, globs).filter(
    ({ policy }) => !lacking.includes(policy),
  )
  return [
    ...lacking.map(
      (other) =>
        `policy ${other.name} matches images of policy ${name} too, and lacks their signer, so they still fail. Take them out of ${getFile(other)}, or add their signer to it with \`countersign verify --add-to\``,
    ),
    ...overlaps.map(
      ({ policy, image }) =>
        `images such as ${image} would have to pass both policy ${name} and the project's policy ${policy.name}. Keep one policy for them, and change it with \`countersign verify --add-to\``,
    ),
  ]
}

/** The line that trusts all releases of an image's keyless signer. `target` says in which policy. */
function formatLine(
  { image, identities, attestation }: ListedImage,
  report: SignersReport,
  target: readonly string[],
): string | undefined {
  const { issuer = '', subjects: [subject] = [] } =
    report.identities.find(({ name }) => name === identities[0]) ?? {}
  if (subject === undefined || (attestation && 'referrer' in attestation)) return undefined
  return [
    ...['countersign', 'verify', image, '--certificate-oidc-issuer', issuer],
    ...['--certificate-identity-regexp', `^${widenSubject(subject)}$`],
    ...(attestation ? ['--type', attestation.intoto] : []),
    ...target,
  ]
    .map(quoteForShell)
    .join(' ')
}

/** Why no printed policy is known to pass the image. */
function explainImage(image: ListedImage): string {
  if (image.signedAttestationManifests) return SIGNED_ATTESTATION_MANIFESTS
  const type = getOtherType(image)
  if (type !== undefined)
    return `it has only an attestation of type ${type}, which does not say who built it, and may also be signed for an image that fails`
  if (image.blocking || image.namespaced) return describeStatus(image)
  if (image.perPlatform)
    return 'it is signed on each platform, and other images of its repository are signed as a whole'
  return image.attestors.length > 0
    ? `${image.attestors.join(', ')} takes other attestations than provenance for signatures`
    : describeStatus(image)
}

/** The type of the image's attestation, if that alone keeps it from getting a policy. */
function getOtherType({ attestation, blocking, namespaced }: ListedImage): string | undefined {
  const type = attestation && !blocking && !namespaced ? getTypeName(attestation) : undefined
  return type === undefined || isProvenance(type) ? undefined : type
}

/** The globs of a printed policy. Notes and advised lines have to name the same ones. */
function listGlobs(repositories: readonly string[], copies: Project['copies']): string[] {
  return addOtherNames(repositories.map(toRepositoryGlob), copies)
}

function listImages({ owners }: SignersReport): ListedImage[] {
  return owners.flatMap(({ images }) => images)
}
