import type { AttestorFields } from '../../../policy/document/attestors.ts'
import { type CompiledPolicy, compareTexts } from '../../../policy/types.ts'
import type { CredentialNames } from '../../../registry/types.ts'
import { groupsOf } from '../../grouped.ts'
import { toAnnotations, toAttestorFields } from './known-fields.ts'
import { getRepositoryName, suggestPolicyName, takeName } from './names.ts'
import type { AttestationType, ListedImage, SignersReport, SigningIdentity } from './report.ts'
import type { KnownAttestor } from './select-attestors.ts'
import { collectTrust, type NamedRoot } from './trust.ts'

/** A policy that the signed images of some repositories pass. */
export interface DraftPolicy {
  name: string
  annotations: Record<string, string>
  repositories: readonly string[]
  credentials: CredentialNames | undefined
  attestors: readonly DraftAttestor[]
  /**
   * An image passes if it meets one of these items: one of the `attestors` has signed the
   * `attestation` or, if that is undefined, the image itself.
   */
  accepted: readonly { attestation: AttestationType | undefined; attestors: readonly string[] }[]
  /** Running images of these repositories that are not known to pass. */
  others: readonly ListedImage[]
}

/** An entry of `spec.attestors`, and what a reviewer should know of it. */
export interface DraftAttestor {
  attestor: AttestorFields
  comments: readonly string[]
}

/** The name of one of the report's `identities`, or an attestor of the project. */
type Signer = string | KnownAttestor

interface Repository {
  name: string
  others: readonly ListedImage[]
  credentials: CredentialNames | undefined
  accepted: readonly { attestation: AttestationType | undefined; signers: readonly Signer[] }[]
}

/**
 * Drafts policies for the repositories in which an image is signed or attested. A signer is trusted
 * only for the repositories that it was seen in, so repositories share a policy only if they have
 * the same signers.
 */
export async function draftPolicies(
  report: SignersReport,
  policies: readonly CompiledPolicy[],
  roots: readonly NamedRoot[],
): Promise<DraftPolicy[]> {
  const { attestors: known } = await collectTrust(policies, roots)
  const taken = new Set(policies.map(({ name }) => name))
  return report.owners.flatMap(({ owner, images }) => {
    const repositories = groupsOf(images, ({ image }) => getRepositoryName(image) ?? '')
      .map((same) => toRepository(same, known))
      .filter(({ accepted }) => accepted.length > 0)
    const toKey = ({ accepted, credentials }: Repository) => JSON.stringify([accepted, credentials])
    return groupsOf(repositories, toKey).map((same) => {
      const name = takeName(suggestPolicyName(same.length > 1 ? owner : same[0].name), '-', taken)
      return {
        name,
        repositories: same.map((each) => each.name),
        credentials: same[0].credentials,
        others: same.flatMap((each) => each.others),
        ...nameSigners(same[0], report, roots),
      }
    })
  })
}

/**
 * True if an image has a known signer, and no attestor that may belong to a block list verifies it.
 */
export function isTrusted({ identities, attestors, blocking }: ListedImage): boolean {
  return identities.length + attestors.length > 0 && blocking === undefined
}

function toRepository(
  images: readonly [ListedImage, ...ListedImage[]],
  known: readonly KnownAttestor[],
): Repository {
  const signersOf = ({ identities, attestors }: ListedImage): readonly Signer[] =>
    identities.length > 0
      ? identities
      : known.filter(({ names }) => names.some((name) => attestors.includes(name)))
  const signed = images.filter(isTrusted)
  const accepted = groupsOf(signed, ({ attestation }) => JSON.stringify(attestation ?? null))
    .map((same) => ({
      attestation: same[0].attestation,
      signers: [...new Set(same.flatMap(signersOf))].sort(compare),
    }))
    .sort((a, b) => compare(a.attestation, b.attestation))
  // An attestor with a `source` read its signatures with its policy's credentials, so the draft may
  // need those credentials too.
  const logins = [
    ...signed.map(({ credentials }) => credentials),
    ...signed.flatMap(signersOf).map((each) => (hasSource(each) ? each.credentials : undefined)),
  ]
  return {
    name: getRepositoryName(images[0].image) ?? '',
    others: images.filter((image) => !signed.includes(image)),
    credentials: logins.find((each) => each !== undefined),
    accepted,
  }
}

function hasSource(signer: Signer): signer is KnownAttestor {
  return typeof signer !== 'string' && 'source' in signer.attestor
}

function compare(a: unknown, b: unknown): number {
  return compareTexts(JSON.stringify(a ?? ''), JSON.stringify(b ?? ''))
}

function nameSigners(
  { accepted }: Repository,
  { identities }: SignersReport,
  roots: readonly NamedRoot[],
): Pick<DraftPolicy, 'attestors' | 'accepted' | 'annotations'> {
  const signers = [...new Set(accepted.flatMap((each) => each.signers))]
  const own = identities.filter(({ name }) => signers.includes(name))
  const taken = new Set(own.map(({ name }) => name))
  const copies = new Map(
    signers
      .filter((each) => typeof each !== 'string')
      .map((each) => {
        // The slash in `policy/name` becomes an underscore, so the name cannot be a reserved word
        // of CEL.
        const suggested = `${each.names[0]}`.replace(/\W/g, '_').replace(/^(?=\d)/, 'signer_')
        return [each, { ...each.attestor, name: takeName(suggested, '_', taken) }]
      }),
  )
  const nameOf = (signer: Signer) =>
    typeof signer === 'string' ? signer : copies.get(signer)?.name
  return {
    annotations: toAnnotations([...copies.values()]),
    attestors: [
      ...own.map(toDraftAttestor),
      ...[...copies].map(([{ names }, copy]) => ({
        attestor: toAttestorFields(copy, roots),
        comments: [`A copy of ${names.join(', ')}.`],
      })),
    ],
    accepted: accepted.map(({ attestation, signers: all }) => ({
      attestation,
      attestors: all.flatMap((each) => nameOf(each) ?? []),
    })),
  }
}

/** The attestor of an identity, with the subjects that were seen and its note. */
export function toDraftAttestor({ subjects, attestor, note }: SigningIdentity): DraftAttestor {
  return {
    attestor,
    comments: [...subjects.map((each) => `Seen: ${each}`), ...(note ? [note] : [])],
  }
}
