import { withoutDigest } from '../../../../image/pin.ts'
import { objectAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { deniesBareTags } from '../../../../policy/bare-tags.ts'
import { isDefaultDeny } from '../../../../policy/default-deny.ts'
import { policyKey } from '../../../../policy/types.ts'
import { creatorsOf } from '../../../../policy/workload-pod.ts'
import { getImage, listImageItems, listImages, mapImages } from '../../../pod-images.ts'
import { listNames, toListedName } from '../../../webhook/verified-list/filter/apply.ts'
import { explainKept } from '../../../webhook/verified-list/filter/explain.ts'
import { seesEveryImage } from '../../../webhook/verified-list/filter/plan.ts'
import type { ImageList } from '../../../webhook/verified-list/lists.ts'
import { formatEntryName, listEntryImages } from '../../../webhook/verified-list/names.ts'
import type { ListingPorts } from '../../audit/listing.ts'
import { readEntryPod } from '../entry-pod.ts'
import type { ExpectedPod } from '../expected-pod.ts'
import { getEntryKey } from '../role.ts'
import type { EntryVerdict } from '../verdicts.ts'
import { createNameVerifier, type NameVerifier } from '../verify-entry.ts'
import type { ReplacedWorkload } from '../workloads.ts'
import { explainMissingTwin, listExemptTags, pinTags } from './exempt-tags.ts'
import {
  adviseOnTag,
  type Block,
  findMapObstacle,
  proposeMap,
  type Risk,
  toBlock,
  toRisk,
} from './reasons.ts'
import {
  createExceptionFinder,
  describeEnding,
  type ExceptionFinder,
  explainPresence,
  type Forecast,
  type ForecastRun,
} from './shared.ts'

/**
 * Predicts whether the API server would skip one image webhook for a workload's next Pod. If not,
 * the result says what to change.
 */
export type ImageForecast = (workload: ReplacedWorkload, pod: ExpectedPod) => Promise<Forecast>

interface Run extends ForecastRun {
  list: ImageList
  verify: NameVerifier
  findExceptions: ExceptionFinder
}

interface PodForecastInput extends Run {
  workload: ReplacedWorkload
  pod: ExpectedPod
}

type Rejection = Exclude<EntryVerdict, { status: 'pass' }> & {
  status: 'rejected'
  lacksLogin?: never
}

export async function createImageForecast(
  list: ImageList,
  run: ForecastRun,
  ports: ListingPorts,
): Promise<ImageForecast> {
  const verifyAnew = await createNameVerifier(list, ports)
  const verify: NameVerifier = async (name, examples) =>
    run.refreshed?.verdicts.get(getEntryKey({ hash: list.hash, name })) ??
    verifyAnew(name, examples)
  const findExceptions = await createExceptionFinder(list.policies, run)
  return (workload, pod) => forecast({ ...run, list, verify, findExceptions, workload, pod })
}

async function forecast(each: PodForecastInput): Promise<Forecast> {
  const { list, verify, pod, cluster, lookup } = each
  const name = getName(pod.object, each)
  if (name === undefined) return { blocks: [toBlock('too-large', cluster.name)] }
  const verdict = await verify(name, [pod.object])
  const rejected = isRejection(verdict) ? { name, verdict } : undefined
  const fault = rejected?.verdict.isRewritten ? rejected : ((await findTagAsSent(each)) ?? rejected)
  if (fault) return { blocks: await explainRejection(fault.name, fault.verdict, each) }
  const presence = lookup.find({ list, name, object: pod.object, user: getUser(pod) })
  if (presence !== 'listed' && verdict.status !== 'pass')
    return { blocks: [toBlock('unavailable', cluster.name, { detail: verdict.message })] }
  const tags = listExemptTags(list, pod, each.now)
  return {
    blocks: [...explainPresence(presence, each), ...explainMissingTwin(list, tags)],
    risks: await findRisks(name, each),
  }
}

function getName(
  object: JsonObject,
  { list, workload, now }: PodForecastInput,
): string | undefined {
  return toListedName(list, workload.namespace, objectAt(object, 'spec'), now)
}

function getUser({ sender }: ExpectedPod) {
  return creatorsOf(sender)[0]
}

/**
 * True if the images were rejected. Missing credentials do not count, because the functions may
 * have credentials that this command lacks.
 */
function isRejection(verdict: EntryVerdict): verdict is Rejection {
  return verdict.status === 'rejected' && !verdict.lacksLogin
}

/**
 * Verifies the Pod as its creator may send it, without the digests that mutate may have added to
 * the running Pod. Returns the rejection if the Pod then has a tag that needs a digest.
 */
async function findTagAsSent(
  each: PodForecastInput,
): Promise<{ name: string; verdict: Rejection } | undefined> {
  const { list, verify, pod } = each
  if (pod.maybeTags.length === 0 || !list.policies.some(({ mutateDigest }) => mutateDigest))
    return undefined
  const sent = mapImages(pod.object, (image) =>
    pod.maybeTags.includes(image) ? withoutDigest(image) : image,
  )
  const name = getName(sent, each) ?? ''
  const verdict = await verify(name)
  return isRejection(verdict) && verdict.tag !== undefined ? { name, verdict } : undefined
}

/**
 * Lists the reasons why an entry is rejected. A verdict names only the first, so this function
 * applies the advised fix and verifies the entry again. The user then gets all fixes in one audit.
 */
async function explainRejection(
  name: string,
  verdict: Rejection,
  each: PodForecastInput,
): Promise<Block[]> {
  const { cluster, verify, workload } = each
  const { policy, message, tag } = verdict
  if (verdict.isRewritten) return [toBlock('rewritten', cluster.name, { policy, detail: message })]
  const [exempt] = tag === undefined ? await findFailingExempt(name, each) : []
  const image = tag ?? exempt?.image
  if (image === undefined) return [toRejected(policy, message, each)]
  const block = exempt?.block ?? (await explainTag(image, verdict, each))
  const pinned = workload.running.flatMap(listImages).find((one) => one.startsWith(`${image}@`))
  const repaired = replaceImage(name, image, block.reason === 'exception' ? undefined : pinned)
  const rest = await verify(repaired)
  const hasMore = isRejection(rest) && !rest.isRewritten
  return [block, ...(hasMore ? await explainRejection(repaired, rest, each) : [])]
}

function toRejected(
  policy: string | undefined,
  detail: string,
  { cluster, list }: PodForecastInput,
): Block {
  const mayExempt = list.rewriting.length === 0 && !list.policies.some(seesEveryImage)
  return toBlock('rejected', cluster.name, { policy, detail, mayExempt })
}

/**
 * Returns the entry's name with `image` replaced by `other`, or removed if `other` is undefined.
 */
function replaceImage(name: string, image: string, other: string | undefined): string {
  const { namespace = '', object = {} } = readEntryPod(name) ?? {}
  const lists = listEntryImages(namespace, objectAt(object, 'spec')) ?? []
  const replace = (each: string) => (each === image ? (other ?? []) : each)
  return formatEntryName(
    namespace,
    lists.map((images) => images.flatMap(replace)),
  )
}

/**
 * Finds the images of an entry that pass only because of an exception that the webhook's match
 * condition cannot apply. During an outage, such an exception does not help.
 */
async function findFailingExempt(name: string, each: PodForecastInput) {
  const found = (readEntryPod(name)?.images ?? []).map(async (image) => {
    const block = explainException(image, each)
    return block && (await failsWithoutException(image, each)) ? [{ image, block }] : []
  })
  return (await Promise.all(found)).flat()
}

async function failsWithoutException(
  image: string,
  { verify, workload }: PodForecastInput,
): Promise<boolean> {
  return isRejection(await verify(formatEntryName(workload.namespace, [[image], [], []])))
}

function explainException(image: string, each: PodForecastInput): Block | undefined {
  const { list, pod, workload, now, findExceptions } = each
  const exceptions = new Set(findExceptions(pod.object, getUser(pod)).map(({ name }) => name))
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
  each: PodForecastInput,
): Promise<Block> {
  const { cluster, list, workload, mayAddMap } = each
  const ofException = explainException(tag, each)
  const pinned = workload.running.flatMap(listImages).find((image) => image.startsWith(`${tag}@`))
  if (ofException && (pinned === undefined || (await failsWithoutException(pinned, each))))
    return ofException
  const covering = list.policies.find((one) => policyKey(one) === policy)
  // A verdict names this policy only if no signer's policy covers the tag, so a digest would not help.
  if (covering && isDefaultDeny(covering))
    return ofException ?? toRejected(policy, `no policy names a signer for image ${tag}`, each)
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
      return shared ?? toBlock('map-timeouts', cluster.name, { policy, detail: tag })
    }
  }
  const block = adviseOnDigest(tag, policy, each)
  return mayAddMap && !obstacle && !ofException ? proposeMap(block, cluster.name) : block
}

function adviseOnDigest(tag: string, policy: string | undefined, each: PodForecastInput): Block {
  const { cluster, list, pod, workload } = each
  if (pod.foreign.some((image) => withoutDigest(image) === tag)) {
    const isMutated = listExemptTags(list, pod, each.now).length > 0
    return toBlock('foreign-tag', cluster.name, { policy, detail: tag, isMutated })
  }
  const isPinning = list.policies.some((one) => policyKey(one) === policy && one.mutateDigest)
  return adviseOnTag({ policy, detail: tag }, workload, isPinning && cluster.mode !== 'audit')
}

async function findRisks(name: string, each: PodForecastInput): Promise<Risk[]> {
  const { list, verify, workload, pod, now, until, cluster, findExceptions } = each
  const spec = objectAt(pod.object, 'spec')
  const later = listNames(list, workload.namespace, spec, { from: now, until })
  const verdicts = await Promise.all(later.filter((one) => one !== name).map((one) => verify(one)))
  const named = readEntryPod(name)?.images ?? []
  const sidecars = listImageItems(pod.object).filter((item) =>
    pod.injected?.includes(String(item.name)),
  )
  const namedTags = listExemptTags(list, pod, now).filter(
    (tag) => getName(pinTags(pod.object, [tag]), each) !== name,
  )
  return [
    ...namedTags.map((tag) => toRisk('exception-names-tag', cluster.name, tag)),
    ...(verdicts.some(isRejection)
      ? [describeEnding(findExceptions(pod.object, getUser(pod)), each)]
      : []),
    ...sidecars
      .map(getImage)
      .filter((image) => named.includes(image))
      .map((image) => toRisk('injected-image', cluster.name, image)),
  ]
}
