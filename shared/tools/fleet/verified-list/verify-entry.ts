import pLimit from 'p-limit'
import { isOutage, toAdmissionError } from '../../../errors.ts'
import { isPinned, pinnedDigest } from '../../../image/pin.ts'
import { isReference } from '../../../image/reference.ts'
import type { JsonObject } from '../../../json.ts'
import { listsImageVolumes } from '../../../policy/analysis/image-volumes.ts'
import { listBlockedDigests } from '../../../policy/block.ts'
import { isDefaultDeny } from '../../../policy/default-deny.ts'
import { getImages } from '../../../policy/images.ts'
import { loadRuntime, type PreparedPolicy, preparePolicy } from '../../../policy/prepare.ts'
import { createView } from '../../../policy/request-view.ts'
import { type CompiledPolicy, policyKey } from '../../../policy/types.ts'
import { withOwnListeners } from '../../../timeout.ts'
import { groupsOf } from '../../grouped.ts'
import { mayCoverAny } from '../../webhook/verified-list/filter/overlap.ts'
import type { ImageList } from '../../webhook/verified-list/lists.ts'
import { getScopeKey } from '../../webhook/verified-list/signers.ts'
import { CONCURRENT_PODS, POD_TIMEOUT_MS } from '../audit/evaluate-pod.ts'
import type { ListingPorts } from '../audit/listing.ts'
import { withWorkTimeout } from '../audit/pauses.ts'
import { toCreateRequest } from '../audit/pod.ts'
import { createPodKey } from '../audit/reads.ts'
import {
  applyByName,
  applyToEveryPod,
  type EntryPod,
  listContainerImages,
  onAnySystem,
  readEntryPod,
} from './entry-pod.ts'
import { formatEnd } from './role.ts'
import { createRewriteCheck } from './skipped-rewrites.ts'
import type { TimeChange } from './time-watch.ts'
import type { EntryVerdict } from './verdicts.ts'
import { createGroup, type Members, verifyGroup } from './verify-group.ts'

/**
 * Verifies the images in an entry's name. `examples` are Pods that need this entry. The promise
 * never rejects.
 */
export type NameVerifier = (name: string, examples?: readonly JsonObject[]) => Promise<EntryVerdict>

/**
 * Returns the verifier for the entries of one webhook's policies. Entries that those policies
 * cannot tell apart are verified once.
 *
 * @param until when an entry that is written now expires, epoch milliseconds
 */
export async function createNameVerifier(
  list: ImageList,
  given: ListingPorts,
  until: number,
): Promise<NameVerifier> {
  const ports = { ...given, until, signal: withOwnListeners(given.signal) }
  const written = list.policies
  const findRewrite = await createRewriteCheck(list, ports)
  const groups = groupsOf(written, getScopeKey).flatMap((same) => {
    const signers = selectSigners(list, same)
    return listVariants(same).map((policies) => createGroup({ policies, ...signers }, ports))
  })
  const policies = written.map(applyToEveryPod)
  const prepared = await Promise.all(
    policies.map(async (policy) => preparePolicy(policy, await loadRuntime(policy))),
  )
  // An extractor of its own may give a policy images that the entry does not name.
  const extracting = new Set(
    policies.filter(({ images }) => !images.every((each) => listsImageVolumes(each.expression))),
  )
  const getKey = await createPodKey([...policies, ...list.signers.map(applyByName)])
  const limit = pLimit(CONCURRENT_PODS)
  const verdicts = new Map<string, Promise<EntryVerdict>>()
  const verify = async (pod: EntryPod): Promise<EntryVerdict> => {
    await ports.onProgress?.('evaluated', 0)
    try {
      const mayCover = mayCoverAny(pod.images)
      const covering = prepared.filter(({ policy }) => extracting.has(policy) || mayCover(policy))
      return (
        rejectInvalidOrUnpinned(pod, covering) ??
        (await withWorkTimeout(ports, POD_TIMEOUT_MS, 'verifying the images', async (signal) => {
          const changes: TimeChange[] = []
          const all = await Promise.all(
            groups.map((group) =>
              verifyGroup(onAnySystem(pod), group, { ...ports, signal }, changes),
            ),
          )
          const worst = findWorst(all.flat())
          const [change] = changes.sort((a, b) => a.sameUntil - b.sameUntil)
          if (worst.status === 'pass' && change) return rejectForTime(change)
          const isUncovered = worst.status === 'pass' && !isCovered(pod, covering)
          return isUncovered ? { ...worst, isUncovered } : worst
        }))
      )
    } catch (thrown) {
      return toFailure(thrown)
    }
  }
  return async (name, examples = []) => {
    const pod = readEntryPod(name)
    if (pod === undefined)
      return { status: 'rejected', message: 'the name of the entry is not valid' }
    const blocked = rejectBlocked(pod, list)
    if (blocked !== undefined) return blocked
    const rewritten = await limit(findRewrite, pod, examples).catch(toFailure)
    if (rewritten !== undefined) return rewritten
    const key = JSON.stringify(pod.images) + getKey(pod)
    const verdict = verdicts.get(key) ?? limit(verify, pod)
    verdicts.set(key, verdict)
    return verdict
  }
}

/** A blocked image may be signed or exempt, and would then stay in the entries of other webhooks. */
function rejectBlocked({ images }: EntryPod, { blocks }: ImageList): EntryVerdict | undefined {
  for (const block of blocks) {
    const digests = listBlockedDigests(block)
    const image = images.find((each) => digests.includes(pinnedDigest(each) ?? ''))
    if (image === undefined) continue
    const message = `image ${image} is blocked`
    return { status: 'rejected', policy: policyKey(block), message, isBlocked: true }
  }
  return undefined
}

function rejectForTime({ policy, sameUntil }: TimeChange): EntryVerdict {
  const message = `a comparison with the time changes its result in the hour after ${formatEnd(sameUntil)}, before the entry would expire`
  return { status: 'rejected', policy, message, passesUntil: sameUntil }
}

function toFailure(thrown: unknown): EntryVerdict {
  const error = toAdmissionError(thrown, 'verifying the images')
  return { status: isOutage(error) ? 'unavailable' : 'rejected', message: error.message }
}

/**
 * An exception's `allowedValues` can end an expression before it verifies a signature that
 * `required` needs. So such policies must also pass with all of their allowed values.
 */
function listVariants(written: readonly CompiledPolicy[]): CompiledPolicy[][] {
  const withValues = written.map((policy) => ({
    ...applyToEveryPod(policy),
    exceptions: policy.exceptions
      .filter(({ allowedValues }) => allowedValues)
      .map(({ images: _, ...exception }) => ({ ...exception, matchConditions: [] })),
  }))
  const hasValues = withValues.some(({ exceptions }) => exceptions.length > 0)
  return [written.map(applyToEveryPod), ...(hasValues ? [withValues] : [])]
}

function selectSigners(
  { signers, signerSetting }: ImageList,
  policies: readonly CompiledPolicy[],
): Omit<Members, 'policies'> {
  const own = groupsOf(
    signers.filter(({ of }) => policies.includes(of)),
    ({ policy }) => policy,
  ).map(([first]) => first)
  return {
    sharing: own.filter(({ sharesWebhook }) => sharesWebhook).map(applyByName),
    outside: own.filter(({ sharesWebhook }) => !sharesWebhook).map(applyByName),
    setting: signerSetting,
  }
}

/**
 * Rejects an entry with an invalid reference or a tag without a digest, without calling a registry.
 * A node resolves a tag by itself, so verifying the tag would prove nothing.
 */
function rejectInvalidOrUnpinned(
  pod: EntryPod,
  policies: readonly PreparedPolicy[],
): EntryVerdict | undefined {
  const invalid = pod.images.find((image) => !isReference(image))
  if (invalid !== undefined)
    return { status: 'rejected', message: `${JSON.stringify(invalid)} is not an image reference` }
  const view = createView(toCreateRequest(pod, listContainerImages(pod)))
  // A signer's policy is the one that pins a tag, so it is named before a default-deny policy.
  const rank = ({ policy }: PreparedPolicy) => Number(isDefaultDeny(policy))
  for (const prepared of [...policies].sort((a, b) => rank(a) - rank(b))) {
    const policy = policyKey(prepared.policy)
    const covered = getImages(prepared, view)
    if (covered.status === 'error') return { status: 'rejected', policy, message: covered.message }
    const tag = covered.all.find((image) => !isPinned(image))
    if (tag !== undefined)
      return { status: 'rejected', policy, message: `image ${tag} has no digest`, tag }
  }
  return undefined
}

function isCovered(pod: EntryPod, policies: readonly PreparedPolicy[]): boolean {
  const view = createView(toCreateRequest(pod, listContainerImages(pod)))
  return policies
    .map((prepared) => getImages(prepared, view))
    .some((covered) => covered.status === 'error' || covered.all.length > 0)
}

function findWorst(verdicts: readonly EntryVerdict[]): EntryVerdict {
  const find = (wanted: EntryVerdict['status']) => verdicts.find(({ status }) => status === wanted)
  const none = { status: 'rejected', message: 'no policy uses the verified list' } as const
  const known = verdicts.find((each) => each.status === 'rejected' && !each.lacksLogin)
  return known ?? find('rejected') ?? find('unavailable') ?? find('pass') ?? none
}
