import { toHex, utf8 } from '../../../bytes.ts'
import { verifiesAnything } from '../../../policy/analysis/signers.ts'
import { proveWithoutImages } from '../../../policy/analysis/without-images.ts'
import type { CompiledPolicy } from '../../../policy/types.ts'
import { selectPolicies } from '../../webhook/cluster-options.ts'
import { findVerifiedLists } from '../../webhook/verified-list/cluster.ts'
import { mayCoverAny } from '../../webhook/verified-list/filter/overlap.ts'
import { describeTerm } from '../../webhook/verified-list/filter/plan.ts'
import type { ImageList } from '../../webhook/verified-list/lists.ts'
import type { DeployedCluster } from '../inspect/wanted.ts'
import { listEntryReferences } from './entry-pod.ts'
import { carryOver, copyEntry, keepLongest, type Lists } from './hashes.ts'
import type { Entry, StoredList } from './role.ts'

// A new vendor's policy changes the hash of default deny's list. The entries that it is not about must
// outlive that, even while their registry is down. A hash does not show its policies, so the role
// records the signers' policies. That record is only a hint: an entry is copied only if the lists of
// the recorded policies have its hash.

/** 32 bits for each name. Two names with the same digits only keep entries from being copied. */
const NAME_CHARS = 8

/** The record takes at most half of what the API server allows for an object's annotations. */
const MAX_RECORDED = 16_000

/** The record is a stored format, and also has the policies that verify only an attestation. */
function listSigners({ deployment, cluster, hash }: DeployedCluster) {
  return selectPolicies(deployment, cluster, hash)
    .filter((policy) => !policy.autogen && verifiesAnything(policy))
    .map(({ name }) => ({ name, digits: toHex(hash.sha256(utf8(name))).slice(0, NAME_CHARS) }))
}

/** Returns the new value of `StoredList.signers`. Only a cluster with default deny has one. */
export function recordSigners(subject: DeployedCluster, { lists }: Lists): string | undefined {
  if (!lists.some(({ hasDefaultDeny }) => hasDefaultDeny)) return undefined
  const all = listSigners(subject).map(({ digits }) => digits)
  return all.length === 0 || all.length > MAX_RECORDED ? undefined : all.sort().join('')
}

/** Adds to the stored entries their copies for the lists that have since gained signers' policies. */
export async function carryPastSigners(
  subject: DeployedCluster,
  { lists }: Lists,
  { entries, signers }: StoredList,
  now: number,
): Promise<readonly Entry[]> {
  if (signers === undefined || entries.length === 0) return entries
  const recorded = new Set(signers.match(new RegExp(`.{${NAME_CHARS}}`, 'g')))
  const added = new Set(
    listSigners(subject).flatMap(({ name, digits }) => (recorded.has(digits) ? [] : name)),
  )
  if (added.size === 0) return entries
  const before = await findVerifiedLists({
    ...subject,
    isIncluded: ({ kind, name }) => kind !== 'ImageValidatingPolicy' || !added.has(name),
  })
  const carried = carryOver(entries, before.lists, now)
  const copies: Entry[][] = []
  for (const earlier of before.lists) {
    for (const list of lists.filter(({ hash }) => hash !== earlier.hash)) {
      const further = await listFurther(earlier, list)
      if (further === undefined) continue
      const keepsExceptions = hasExceptionsOf(list, earlier)
      const valid = carried
        .filter(({ hash, isExempt }) => hash === earlier.hash && (keepsExceptions || !isExempt))
        .filter(({ name }) => !further.some(mayCoverAny(listEntryReferences(name))))
      copies.push(valid.flatMap((entry) => copyEntry(entry, list, now)))
    }
  }
  return keepLongest([...entries, ...copies.flat()])
}

/**
 * The policies that `list` has beyond those of `earlier`. Undefined if an entry of `earlier` could
 * fail in `list` although none of them covers its images.
 */
async function listFurther(
  earlier: ImageList,
  list: ImageList,
): Promise<CompiledPolicy[] | undefined> {
  const [had, has] = [new Set(earlier.policies), new Set(list.policies)]
  const counted = new Set(list.signers.map(describeSigner))
  const keepsAll =
    earlier.policies.every((policy) => has.has(policy)) &&
    earlier.signers.every((signer) => counted.has(describeSigner(signer)))
  if (!keepsAll) return undefined
  const further = list.policies.filter((policy) => !had.has(policy))
  const proofs = await Promise.all(further.map(proveWithoutImages))
  return proofs.includes('unproved') ? undefined : further
}

function describeSigner({ policy, of, sharesWebhook }: ImageList['signers'][number]): string {
  return `${policy.name} ${of.name} ${sharesWebhook}`
}

/** An entry that rests on an exception needs a hash that ends with that exception. */
function hasExceptionsOf(list: ImageList, earlier: ImageList): boolean {
  const terms = new Set(list.filter.terms.map(describeTerm))
  return earlier.filter.terms.every(
    (term) => term.kind === 'uncovered' || terms.has(describeTerm(term)),
  )
}
