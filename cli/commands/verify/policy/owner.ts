import type { AttestorFields } from '#shared/policy/document/attestors.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import type { SignerIdentity } from '#shared/signature/types.ts'
import {
  type Account,
  describeSharedNames,
  listAccounts,
  listDraftAccounts,
  listIds,
  listTrustedAccounts,
} from '#shared/tools/fleet/signers/accounts.ts'
import { isOnGitHub, readRun } from '#shared/tools/fleet/signers/github.ts'
import type { ImageReport } from '../report.ts'
import { Refusal } from './advice.ts'

// A vendor's line has only names, so it also verifies what the next owner of the vendor's name signs.

const EXTENSION = 'sourceRepositoryOwnerIdentifier'

/** The valid signatures and attestations of a report. */
export function listVerified({ attestors, attestations = [] }: ImageReport): SignerIdentity[] {
  return [...attestors, ...attestations]
    .flatMap(({ signatures }) => signatures)
    .filter(({ verified }) => verified)
    .map((each) => ({ signer: '', ...each }))
}

/** Throws `Refusal` if these policies know a signer's owner, and only under another number. */
export function refuseNewOwner(
  policies: readonly CompiledPolicy[],
  signers: readonly SignerIdentity[],
): void {
  for (const { name, id } of listOwners(signers)) {
    const known = policies
      .map((policy) => ({ policy, ids: listIds(listTrustedAccounts(policy), name) }))
      .filter(({ ids }) => ids.length > 0)
    const [first] = known
    if (first === undefined || known.some(({ ids }) => ids.includes(id))) continue
    throw new Refusal(
      `the name ${name} has changed hands. Policy ${first.policy.name} trusts the account with the number ${first.ids.join(' or ')}, and the account ${id} has signed this image`,
      `ask the vendor, and not through that account. If the new account is the vendor's, change ${EXTENSION} in that policy by hand, and keep attestors with the old number while older releases run`,
    )
  }
}

/** Throws `Refusal` for a signer without the owner's number, if the policy requires that number so far. */
export function refuseMissingId(policy: CompiledPolicy, seen: SignerIdentity): void {
  const { signer: subject, issuer = '', extensions = {} } = seen
  for (const { name, id } of listAccounts({ subject, issuer, extensions })) {
    const known = listTrustedAccounts(policy).filter((each) => each.name === name)
    if (id !== undefined || known.length === 0 || known.some((each) => !each.id)) continue
    throw new Refusal(
      `its certificate is too old to have the number of ${name}, which policy ${policy.name} requires. With this signer, the policy would trust whoever has that name next`,
      'use a newer release, or grant an exception for the digest of this one',
    )
  }
}

/** Throws `Refusal` if two accounts of one name have signed the image, since either may be the stranger. */
export function refuseTwoOwners(signers: readonly SignerIdentity[]): void {
  const [shared] = describeSharedNames(listOwners(signers)).values()
  if (shared === undefined) return
  throw new Refusal(
    `${shared}, and each has signed this image`,
    'ask the vendor which number is its own, and run the line for an image that only this account has signed',
  )
}

/** Adds the owner's number to an attestor that names only the owner of one of these signers, by name. */
export function addOwnerId(
  fields: AttestorFields,
  signers: readonly SignerIdentity[],
): AttestorFields {
  if (!('cosign' in fields) || !fields.cosign.keyless) return fields
  const accounts = listDraftAccounts(fields)
  const owner = listOwners(signers).find((each) => accounts.every((one) => lacksId(one, each)))
  const { keyless } = fields.cosign
  // Without a repository or an owner, the subject may be a reusable workflow of somebody else.
  const { repository, owner: named } = readRun(keyless.additionalExtensions)
  const mayBeCalled = isOnGitHub(keyless) && !(repository || named)
  if (!owner || accounts.length === 0 || mayBeCalled) return fields
  const additionalExtensions = { ...keyless.additionalExtensions, [EXTENSION]: owner.id }
  return { ...fields, cosign: { ...fields.cosign, keyless: { ...keyless, additionalExtensions } } }
}

/** Says so if the policy also trusts a signer's owner by name alone, as those of 0.9.0 and of `init` do. */
export function describeMissingId(
  policy: CompiledPolicy,
  signers: readonly SignerIdentity[],
): string[] {
  const trusted = listTrustedAccounts(policy)
  const notes = listOwners(signers)
    .filter((owner) => trusted.some((each) => lacksId(each, owner)))
    .map(
      ({ name, id }) =>
        `policy ${policy.name} also trusts whoever has the name ${name} next. If this image is the vendor's, add ${EXTENSION}: "${id}" to each additionalExtensions that names this owner`,
    )
  return [...new Set(notes)]
}

function lacksId({ name, id }: Account, owner: Account): boolean {
  return name === owner.name && id === undefined
}

/** The accounts in which these signers ran on GitHub or GitLab, if their certificates have the number. */
function listOwners(signers: readonly SignerIdentity[]): { name: string; id: string }[] {
  return signers
    .flatMap(({ signer, issuer = '', extensions = {} }) =>
      listAccounts({ subject: signer, issuer, extensions }),
    )
    .flatMap(({ name, id }) => (id === undefined ? [] : { name, id }))
}
