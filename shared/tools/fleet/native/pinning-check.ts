import type { CompiledPolicy } from '../../../policy/types.ts'
import { type AuditTarget, getAddedTerms, openSource } from '../audit/fleet.ts'
import { type ListingPorts, listCluster } from '../audit/listing.ts'
import type { PinningInForce } from '../audit/pinning/forms.ts'
import { createPlanner } from '../audit/plans.ts'
import { ignoreBackground } from '../audit/what-if.ts'
import { openNativePolicies } from './open.ts'
import { NATIVE_KINDS, VALIDATING_KIND } from './read.ts'
import { type Found, listNativeFaults } from './workloads.ts'

/** What other digests would do to a cluster's workloads under its own admission policies. */
export interface PinningCheck {
  /** The faults of next Pods that the policies in force may not have. */
  found: Found[]
  /** Why the ValidatingAdmissionPolicies could not be read. */
  unread?: string | undefined
  /** Why some workloads could not be listed. */
  gap?: string
}

/**
 * Finds the workloads that a cluster's own admission policies would refuse once these policies pin in
 * place of those in force. It lists workloads only if such a policy reads an image's name, and throws
 * if it cannot.
 */
export async function checkPinning(
  policies: readonly CompiledPolicy[],
  target: AuditTarget,
  ports: ListingPorts & { inForce: PinningInForce },
): Promise<PinningCheck> {
  const { cluster } = target
  const source = await openSource(target)
  const native = await openNativePolicies(source, NATIVE_KINDS, cluster.kubernetes)
  const unread = native.unread.find(({ kind }) => kind === VALIDATING_KIND)?.message
  if (!native.model?.readsImageNames) return { found: [], unread }
  const getPlan = createPlanner(policies.map(ignoreBackground), undefined)
  const addedTerms = getAddedTerms(target, policies)
  const listing = await listCluster({ ...cluster, addedTerms }, source, { getPlan }, native)
  const [gap] = listing.contents.templateGaps
  const found = (await listNativeFaults(listing, ports)).filter(({ isNew }) => isNew)
  return { found, unread, ...(gap && { gap: `${gap.resource}: ${gap.message}` }) }
}
