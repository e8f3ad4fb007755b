import { expect, test } from 'vitest'
import {
  refuseMissingId,
  refuseNewOwner,
  refuseTwoOwners,
} from '#cli/commands/verify/policy/owner.ts'
import { GITHUB_ISSUER } from '#cli/common/sample-policies/init.ts'
import { loadTrust } from '#cli/config/trust/store.ts'
import type { SignerIdentity } from '#shared/signature/types.ts'
import { load, policyDocument } from '#test/shared/policy/documents.ts'

const { options } = await loadTrust([], '', Date.now())

/** A release that this account has signed on GitHub. An old certificate lacks the account's number. */
function signedBy(owner: string, id?: string) {
  const repository = `https://github.com/${owner}/shop`
  return {
    signer: `${repository}/.github/workflows/release.yml@refs/tags/v1`,
    issuer: GITHUB_ISSUER,
    extensions: {
      sourceRepositoryURI: repository,
      ...(id && { sourceRepositoryOwnerIdentifier: id }),
    },
  } satisfies SignerIdentity
}

async function trusting({ signer: subject, issuer, extensions }: ReturnType<typeof signedBy>) {
  const keyless = { identities: [{ issuer, subject }], additionalExtensions: extensions }
  const attestors = [{ name: 'release', cosign: { keyless } }]
  const { policies, errors } = await load([policyDocument({ attestors })], options)
  expect(errors).toEqual([])
  return policies[0]!
}

const VENDOR = signedBy('acme', '1001')
const [byNumber, byName] = [await trusting(VENDOR), await trusting(signedBy('acme'))]

// biome-ignore format: one row per line
test.each<[string, () => void, RegExp]>([
  ["the next owner of the vendor's name", () => refuseNewOwner([byNumber], [signedBy('acme', '2002')]), /changed hands.* 1001\b.* 2002\b/],
  ['that owner in another spelling', () => refuseNewOwner([byNumber], [signedBy('Acme', '2002')]), /changed hands/],
  ['that owner, although another policy has only the name', () => refuseNewOwner([byName, byNumber], [signedBy('acme', '2002')]), /changed hands/],
  ['a certificate that cannot tell its owner', () => refuseMissingId(byNumber, signedBy('acme')), /too old to have the number/],
  ['an image that both owners have signed', () => refuseTwoOwners([VENDOR, signedBy('acme', '2002')]), /each has signed this image/],
])('%s is refused', (_, check, says) => {
  expect(check).toThrow(says)
})

// biome-ignore format: one row per line
test.each<[string, () => void]>([
  ['the account that the policy trusts', () => refuseNewOwner([byNumber], [VENDOR])],
  ['an account of another name', () => refuseNewOwner([byNumber], [signedBy('other', '2002')])],
  ['an old certificate for a policy without the number', () => refuseMissingId(byName, signedBy('acme'))],
  ['an image that two vendors have signed', () => refuseTwoOwners([VENDOR, signedBy('other', '2002')])],
])('%s is accepted', (_, check) => {
  expect(check).not.toThrow()
})
