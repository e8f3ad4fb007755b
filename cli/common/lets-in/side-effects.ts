import { mayShareImages, mayTakeEvidence } from '#shared/policy/analysis/own-evidence.ts'
import { namesSigner, selectsAlike } from '#shared/policy/analysis/signers.ts'
import { denies } from '#shared/policy/decide.ts'
import { isDefaultDeny } from '#shared/policy/default-deny.ts'
import { findDigestUse } from '#shared/policy/digest-use.ts'
import {
  type CompiledPolicy,
  isImagePolicy,
  isMutatingKind,
  policyKey,
} from '#shared/policy/types.ts'
import { checksEachImage } from '#shared/policy/update/per-image.ts'
import { selectsByLabels } from '#shared/policy/url-hashes.ts'
import type { Tightening } from './difference.ts'

// A stricter policy can get a request admitted that was denied before. This file has the ways in
// which it can, apart from a signer's policy beside default deny, which is always a loosening.

/**
 * Returns the function that says why a tightening of one of a cluster's policies may let in more. It
 * gives undefined if that is certainly not so.
 */
export function createSideEffectFinder(policies: readonly CompiledPolicy[]) {
  const denying = policies.filter(denies)
  const rewrite = policies.find((each) => isMutatingKind(each.kind) && !each.allowsUnverified)
  const needingPins = denying.filter(dependsOnPins)
  const borrowing = denying.filter(borrowsEvidence)
  const verifying = denying.filter(({ attestors }) => attestors.length > 0)

  return (policy: CompiledPolicy, by: Tightening['by']): string | undefined => {
    if (isMutatingKind(policy.kind)) return 'it changes the objects that other policies check'
    // A trial changes no verdict.
    if (!denies(policy)) return undefined
    if (by === 'exception' && readsExceptions(policy)) return 'its expressions read its exceptions'
    if (!isImagePolicy(policy)) return undefined
    if ((by === 'exception' || by === 'images') && !policy.isBlock && !checksEachImage(policy))
      return 'a further image may satisfy a validation about all images together'
    // Without a login to the cluster, a signer that selects by labels counts only with the same selector.
    const alike =
      by === 'other' &&
      isDefaultDeny(policy) &&
      selectsByLabels(policy) &&
      verifying.find((each) => namesSigner(each) && selectsAlike(each, [policy]))
    if (alike) return `it may begin to count the signers of policy ${policyKey(alike)}`
    // Of the new policies, only a signer's can take over a rewritten image.
    if (rewrite && (by === 'new' ? verifying.includes(policy) : by !== 'exception'))
      return `it may cover an image that policy ${policyKey(rewrite)} could not rewrite before`
    const isBeside = (other: CompiledPolicy) => other !== policy && mayShareImages(policy, other)
    // An exception gets a tag pinned for a block, even by a policy that does not pin.
    const pinned = needingPins.find((each) =>
      each === policy ? by === 'exception' : isBeside(each),
    )
    if (pinned)
      return `the verdict of policy ${policyKey(pinned)} may depend on which tags get a digest`
    const borrower = verifying.includes(policy) && borrowing.find(isBeside)
    if (borrower)
      return `what it verifies may satisfy \`required\` in policy ${policyKey(borrower)}`
    const lender = by !== 'new' && borrowing.includes(policy) && verifying.find(isBeside)
    return lender
      ? `what policy ${policyKey(lender)} verifies may satisfy its \`required\``
      : undefined
  }
}

function listUses({ validations, matchConditions, exceptions, variables }: CompiledPolicy) {
  const conditions = [...matchConditions, ...exceptions.flatMap((each) => each.matchConditions)]
  return [...validations, ...conditions].map(({ expression }) =>
    findDigestUse(expression, variables),
  )
}

function readsExceptions(policy: CompiledPolicy): boolean {
  const { images, auditAnnotations, variables } = policy
  const others = [
    ...[...images, ...variables].map(({ expression }) => expression),
    ...auditAnnotations.map(({ valueExpression }) => valueExpression),
  ]
  return [...listUses(policy), ...others.map((each) => findDigestUse(each, variables))].some(
    ({ identifiers }) => identifiers.has('exceptions'),
  )
}

/** True if it may matter to the policy whether another one pins a tag. A block pins for itself. */
function dependsOnPins(policy: CompiledPolicy): boolean {
  if (policy.isBlock) return false
  const leavesTags = isImagePolicy(policy) && !policy.mutateDigest
  return (
    (leavesTags && (policy.verifyDigest || !isDefaultDeny(policy))) ||
    listUses(policy).some(({ testsAny, spelled }) => testsAny || spelled.length > 0)
  )
}

/** Default deny takes only a signer's word, but any other `required` takes that of its whole webhook. */
function borrowsEvidence(policy: CompiledPolicy): boolean {
  return !isDefaultDeny(policy) && mayTakeEvidence(policy)
}
