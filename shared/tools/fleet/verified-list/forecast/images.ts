import { withoutDigest } from '../../../../image/pin.ts'
import { objectAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { namesSigner, verifiesAnything } from '../../../../policy/analysis/signers.ts'
import { deniesBareTags } from '../../../../policy/bare-tags.ts'
import { isDefaultDeny } from '../../../../policy/default-deny.ts'
import { type CompiledPolicy, policyKey } from '../../../../policy/types.ts'
import { getImage, listImageItems, listImages } from '../../../pod-images.ts'
import { listNames, toListedName } from '../../../webhook/verified-list/filter/apply.ts'
import { explainKept } from '../../../webhook/verified-list/filter/explain.ts'
import { seesEveryImage } from '../../../webhook/verified-list/filter/plan.ts'
import type { ImageList } from '../../../webhook/verified-list/lists.ts'
import { formatEntryName } from '../../../webhook/verified-list/names.ts'
import { HAS_NO_TWIN } from '../../../webhook/verified-list/obstacles.ts'
import type { ListingPorts } from '../../audit/listing.ts'
import { listEntryReferences, readEntryPod, replaceImage } from '../entry-pod.ts'
import { addExemptTags } from '../exempt-tags.ts'
import type { EntryVerdict } from '../verdicts.ts'
import { createNameVerifier, type NameVerifier } from '../verify-entry.ts'
import {
  adviseOnTag,
  type Block,
  findMapObstacle,
  fromObstacle,
  proposeMap,
  type Risk,
  toBlock,
  toRisk,
} from './reasons.ts'
import type { Call } from './server.ts'
import {
  type Creation,
  createExceptionFinder,
  describeEnding,
  type ExceptionFinder,
  type ExplainRun,
  type ListExplainer,
  listExemptTags,
} from './shared.ts'
import { createSignerFinder, explainUncounted, type SignerFinder } from './signers.ts'

interface ImageExplainRun extends ExplainRun, Creation {
  list: ImageList
  verify: NameVerifier
  findExceptions: ExceptionFinder
  findSigners: SignerFinder
}

type Rejection = Exclude<EntryVerdict, { status: 'pass' }> & {
  status: 'rejected'
  lacksLogin?: never
}

export async function createImageExplainer(
  list: ImageList,
  run: ExplainRun,
  ports: ListingPorts,
): Promise<ListExplainer> {
  const verify = addExemptTags(await createNameVerifier(list, ports, run.until), list, ports)
  const findExceptions = await createExceptionFinder(list.policies, run)
  const known = { ...run, list, verify, findExceptions, findSigners: createSignerFinder(list) }
  return {
    policies: list.policies,
    isOfImages: true,
    explain: (creation, call) => explain({ ...known, ...creation }, call),
    findRisks: (creation) => findRisks({ ...known, ...creation }),
  }
}

async function explain(each: ImageExplainRun, call: Call): Promise<Block[]> {
  const { list, verify, pod, cluster, findPresence } = each
  const name = getName(pod.object, each)
  if (name === undefined) return [toBlock('too-large', cluster.name)]
  const verdict = await verify(name, [pod.object])
  if (isRejection(verdict)) return explainRejection(name, verdict, each)
  const presence = findPresence(list, name, call)
  if (presence && verdict.status !== 'pass')
    return [toBlock('unavailable', cluster.name, { detail: verdict.message })]
  return [...(presence ? [toBlock(presence, cluster.name)] : []), ...explainMissingTwin(each)]
}

/** Without a twin, exempt tags send a Pod to a webhook that fails closed. */
function explainMissingTwin({ list, pod }: ImageExplainRun): Block[] {
  const { exemptTags } = list
  const detail = listExemptTags(list, pod.object).join(', ')
  if (exemptTags === undefined || exemptTags.failsOpen || detail === '') return []
  return exemptTags.policies.map((policy) => ({
    ...fromObstacle({ ...HAS_NO_TWIN, policy }),
    detail,
  }))
}

function getName(object: JsonObject, { list, workload, now }: ImageExplainRun): string | undefined {
  return toListedName(list, workload.namespace, objectAt(object, 'spec'), now)
}

/**
 * True if the images were rejected. Missing credentials do not count, because the functions may
 * have credentials that this command lacks.
 */
function isRejection(verdict: EntryVerdict): verdict is Rejection {
  return verdict.status === 'rejected' && !verdict.lacksLogin
}

/**
 * Lists the reasons why an entry is rejected. A verdict names only the first, so this function
 * applies the advised fix and verifies the entry again. The user then gets all fixes in one audit.
 */
async function explainRejection(
  name: string,
  verdict: Rejection,
  each: ImageExplainRun,
): Promise<Block[]> {
  const { cluster, verify, workload } = each
  const { policy, message, tag } = verdict
  if (verdict.isRewritten) return [toBlock('rewritten', cluster.name, { policy, detail: message })]
  if (verdict.isBlocked) return [toRejected(policy, message, each)]
  if (verdict.passesUntil !== undefined)
    return [toBlock('time-limit', cluster.name, { policy, detail: message })]
  const [exempt] = tag === undefined ? await findFailingExempt(name, each) : []
  const image = tag ?? exempt?.image
  if (image === undefined) {
    const uncounted = await findUncounted(name, verdict, each)
    return uncounted.length > 0 ? uncounted : [toRejected(policy, message, each)]
  }
  const block = exempt?.block ?? (await explainTag(image, verdict, each))
  const pinned = workload.running.flatMap(listImages).find((one) => one.startsWith(`${image}@`))
  const repaired = replaceImage(name, image, block?.reason === 'exception' ? undefined : pinned)
  const rest = await verify(repaired)
  const hasMore = isRejection(rest) && !rest.isRewritten
  return [
    ...(block ? [block] : []),
    ...(hasMore ? await explainRejection(repaired, rest, each) : []),
  ]
}

function toRejected(policy: string | undefined, detail: string, each: ImageExplainRun): Block {
  const { cluster, list, defaultDeny } = each
  if (list.blocks.some((one) => policyKey(one) === policy))
    return toBlock('rejected', cluster.name, { policy, detail, mayExempt: true, wants: 'release' })
  const mayExempt = list.rewriting.length === 0 && !list.policies.some(seesEveryImage)
  const failing = list.policies.find((one) => policyKey(one) === policy)
  const otherwise = failing && verifiesAnything(failing) ? 'attestation' : 'other'
  const wants = failing && namesSigner(failing) ? 'signature' : otherwise
  return toBlock('rejected', cluster.name, { policy, detail, mayExempt, defaultDeny, wants })
}

/** Names the signers that the verified list does not count, for the images that default deny fails. */
async function findUncounted(
  name: string,
  { policy }: Rejection,
  each: ImageExplainRun,
): Promise<Block[]> {
  const found = listEntryReferences(name).map(async (image) => {
    const { uncounted } = await each.findSigners(each.workload.namespace, image)
    const signer = uncounted.find(({ of }) => policyKey(of) === policy)
    return signer && (await failsWithoutException(image, each))
      ? explainUncounted(signer, image)
      : []
  })
  return (await Promise.all(found)).flat()
}

/**
 * Finds the images of an entry that pass only because of an exception that the webhook's match
 * condition cannot apply. During an outage, such an exception does not help.
 */
async function findFailingExempt(name: string, each: ImageExplainRun) {
  const found = (readEntryPod(name)?.images ?? []).map(async (image) => {
    const block = explainException(image, each)
    return block && (await failsWithoutException(image, each)) ? [{ image, block }] : []
  })
  return (await Promise.all(found)).flat()
}

async function failsWithoutException(
  image: string,
  { verify, workload }: ImageExplainRun,
): Promise<boolean> {
  return isRejection(await verify(formatEntryName(workload.namespace, [[image], [], []])))
}

function explainException(image: string, each: ImageExplainRun): Block | undefined {
  const { list, pod, workload, now, findExceptions } = each
  const exceptions = new Set(findExceptions(pod.object, each.user).map(({ name }) => name))
  const kept = explainKept({ ...list, exceptions }, workload.namespace, image, now)
  return kept && { reason: 'exception', message: kept.message, fix: kept.fix, detail: image }
}

/**
 * Explains what to do about an image without a digest. For an image that an exception exempts,
 * adding a digest is advised only if a running Pod has a digest that passes without the exception.
 */
async function explainTag(
  tag: string,
  { policy }: Rejection,
  each: ImageExplainRun,
): Promise<Block | undefined> {
  const { cluster, list, workload, mayAddMap, defaultDeny } = each
  const ofException = explainException(tag, each)
  const pinned = workload.running.flatMap(listImages).find((image) => image.startsWith(`${tag}@`))
  if (ofException && (pinned === undefined || (await failsWithoutException(pinned, each))))
    return ofException
  const covering = list.policies.find((one) => policyKey(one) === policy)
  // A verdict names this policy only if no other policy of its webhook covers the tag.
  if (covering && isDefaultDeny(covering))
    return ofException ?? explainUnsignedTag(tag, policy, each)
  // In audit mode mutate pins nothing, so there is no map.
  if (covering === undefined || cluster.mode === 'audit') return adviseOnDigest(tag, policy, each)
  const obstacle = findMapObstacle(covering, tag)
  if (cluster.replacements?.tags) {
    if (obstacle) return obstacle
    // A policy with a twin leaves a tag out of the map only if the tag is exempt.
    if (!list.digestMap?.policies.includes(covering)) {
      // Policies that rely on each other's signers share a webhook, even if that costs its twin.
      const sharing = list.policies.find((one) => !deniesBareTags(one) && !isDefaultDeny(one))
      const shared = sharing && findMapObstacle(sharing, tag)
      return shared ?? toBlock('map-timeouts', cluster.name, { policy, detail: tag, defaultDeny })
    }
  }
  const block = await adviseOnDigest(tag, policy, each)
  return mayAddMap && !obstacle && !ofException ? proposeMap(block, cluster.name) : block
}

/** Undefined if the webhook of the tag's signer gets the Pod too, and says what to do. */
async function explainUnsignedTag(tag: string, policy: string | undefined, each: ImageExplainRun) {
  const { findSigners, workload, lists, now } = each
  const { signers, uncounted } = await findSigners(workload.namespace, tag)
  if (signers.length === 0)
    return uncounted[0]
      ? explainUncounted(uncounted[0], tag)
      : toRejected(policy, `no policy names a signer for image ${tag}`, each)
  const isExemptFrom = (signer: CompiledPolicy) => {
    const own = lists.find(({ policies }) => policies.includes(signer))
    const name = own && toListedName(own, workload.namespace, { containers: [{ image: tag }] }, now)
    return name !== undefined && listEntryReferences(name).length === 0
  }
  return signers.every(({ policy }) => isExemptFrom(policy))
    ? adviseOnTag({ policy, detail: tag }, workload, false)
    : undefined
}

async function adviseOnDigest(
  tag: string,
  policy: string | undefined,
  each: ImageExplainRun,
): Promise<Block> {
  const { cluster, list, pod, workload } = each
  if (pod.foreign.some(({ image }) => withoutDigest(image) === tag)) {
    return toBlock('foreign-tag', cluster.name, { policy, detail: tag })
  }
  const isPinning = list.policies.some((one) => policyKey(one) === policy && one.mutateDigest)
  // Mutate would choose the digest, which the exception has to name beforehand.
  const isExempt = (await each.findTagExceptions(tag, each)).length > 0
  return adviseOnTag(
    { policy, detail: tag },
    workload,
    isPinning && !isExempt && cluster.mode !== 'audit',
  )
}

async function findRisks(each: ImageExplainRun): Promise<Risk[]> {
  const { list, verify, workload, pod, now, until, cluster, findExceptions } = each
  const spec = objectAt(pod.object, 'spec')
  const name = getName(pod.object, each) ?? ''
  const later = listNames(list, workload.namespace, spec, { from: now, until })
  const verdicts = await Promise.all(later.filter((one) => one !== name).map((one) => verify(one)))
  const current = await verify(name)
  const isEnding = current.status === 'pass' && (current.exemptUntil ?? until) < until
  const named = readEntryPod(name)?.images ?? []
  const sidecars = listImageItems(pod.object).filter((item) =>
    pod.injected?.includes(String(item.name)),
  )
  return [
    ...(isEnding || verdicts.some(isRejection)
      ? [describeEnding(findExceptions(pod.object, each.user), each)]
      : []),
    ...sidecars
      .map(getImage)
      .filter((image) => named.includes(image))
      .map((image) => toRisk('injected-image', cluster.name, image)),
  ]
}
