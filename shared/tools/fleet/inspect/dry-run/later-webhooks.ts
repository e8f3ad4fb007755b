import { listSeenImages, WATCHED_CONTAINER } from '../../../../admission/dry-run/image.ts'
import { toAdmissionError } from '../../../../errors.ts'
import { getName, objectsAt, stringAt } from '../../../../json/fields.ts'
import { type JsonObject, stringifyJson } from '../../../../json.ts'
import { labelsIn, matchesLabels } from '../../../../policy/selector.ts'
import type { LabelSelector } from '../../../../policy/types.ts'
import { withTimeout } from '../../../../timeout.ts'
import { explainForbiddenNamespace } from '../../../webhook/platforms.ts'
import type { WebhookReach } from '../../../webhook/reach.ts'
import { matchesSelectors } from '../../../webhook/selectors.ts'
import { parseWebhookUrl } from '../../../webhook/url.ts'
import { getKind, getWebhooks, MUTATING, runsMutations } from '../cluster/objects.ts'
import { note, type Problem } from '../problems.ts'
import { generatePods, readUserOnce, selectForPods } from './namespaces.ts'
import { DRY_RUN_IMAGE } from './pod.ts'
import { createAsDryRun, type DryRunOptions } from './send.ts'
import { groupWebhooks } from './webhook-groups.ts'

/**
 * The time for all of these dry runs, in milliseconds. They lead only to notes, so they must not
 * use up the timeout of status.
 */
const SEARCH_MS = 8000

/** Somebody else's mutating webhook that gets new Pods after ours has pinned them. */
export interface LaterWebhook {
  /** `WEBHOOK of CONFIGURATION`. */
  name: string
  reach: WebhookReach
}

interface SearchOptions extends Omit<DryRunOptions, 'settle'> {
  cluster: string
  /** The configurations of other deployments that have a cluster of the same name. */
  others?: readonly JsonObject[]
  /** The image for the dry runs. A policy must match it, or it would not be pinned. */
  image: string | undefined
  signal: AbortSignal
}

function listPinning(configuration: JsonObject, cluster: string): JsonObject[] {
  return getWebhooks(configuration).filter(
    (each) =>
      getKind(configuration) === MUTATING &&
      parseWebhookUrl(each)?.cluster === cluster &&
      !runsMutations(each),
  )
}

/**
 * Lists the webhooks that are called after ours. The API server calls configurations in the order
 * of their names.
 */
export function listLaterWebhooks(
  all: readonly JsonObject[],
  cluster: string,
  others: readonly JsonObject[] = [],
): LaterWebhook[] {
  const [own] = all
    .filter((each) => !others.includes(each) && listPinning(each, cluster).length > 0)
    .map(getName)
    .sort()
  return own === undefined ? [] : listWebhooksAfter(all, own)
}

/**
 * Returns a note if other webhooks are called after the configuration that pins. Pods on the
 * verified list must not skip it then: a later webhook could add a tag, and the API server never
 * reinvokes a webhook that it has skipped.
 */
export function noteListBlockedByLaterWebhooks(
  all: readonly JsonObject[],
  name: string,
): Problem | undefined {
  const later = listWebhooksAfter(all, name).map((each) => each.name)
  if (later.length === 0) return undefined
  return note(
    'later-webhook',
    `the verified list is not used, so no Pod comes back during an outage. If listed Pods skipped Countersign's webhooks, a tag that one of these later mutating webhooks adds would stay unpinned: ${later.join(', ')}`,
    `give their MutatingWebhookConfiguration a name that sorts before ${name}`,
  )
}

function listWebhooksAfter(all: readonly JsonObject[], own: string): LaterWebhook[] {
  return all
    .filter((each) => getKind(each) === MUTATING && getName(each) > own)
    .flatMap((configuration) =>
      getWebhooks(configuration)
        .filter((each) => parseWebhookUrl(each) === undefined || runsMutations(each))
        .flatMap((each) =>
          selectForPods([each]).map((reach) => ({
            name: `${stringAt(each, 'name')} of ${getName(configuration)}`,
            reach,
          })),
        ),
    )
}

export function describeUntested(later: readonly LaterWebhook[], why: string): string {
  return `these webhooks are called after images are pinned, and ${why}, so it is not known whether they rewrite images: ${later.map(({ name }) => name).join(', ')}`
}

/** Sends a dry-run Pod through each later webhook, and names those that rewrite its image. Never throws. */
export async function noteLaterWebhooks(
  all: readonly JsonObject[],
  options: SearchOptions,
): Promise<Problem[]> {
  const { cluster, others = [] } = options
  const later = listLaterWebhooks(all, cluster, others)
  if (later.length === 0) return []
  const pinning = all.flatMap((each) => (others.includes(each) ? [] : listPinning(each, cluster)))
  try {
    return await withTimeout(options.signal, SEARCH_MS, 'the dry runs', () =>
      search(later, pinning, options),
    )
  } catch (thrown) {
    const { message } = toAdmissionError(thrown, 'testing other webhooks')
    return [note('not-tested', describeUntested(later, `the test failed (${message})`))]
  }
}

async function search(
  later: readonly LaterWebhook[],
  pinning: JsonObject[],
  options: SearchOptions,
): Promise<Problem[]> {
  const { client, platform } = options
  const namespaces = options.namespaces.filter(
    ({ name }) => !explainForbiddenNamespace(platform, name),
  )
  const getUser = readUserOnce(client)
  const watch = createWatcher(pinning, options)
  const tested = await Promise.all(
    later.map(async (webhook) => {
      const both = selectForPods(pinning).map((each) => intersect(each, webhook.reach))
      const shared = namespaces.filter(({ labels }) =>
        both.some((each) => matchesLabels(each.namespaceSelector, labels)),
      )
      for await (const pod of generatePods(both, shared, getUser))
        return [{ webhook, pod, seen: await watch(pod) }]
      return shared.length > 0 ? [{ webhook, pod: {}, seen: [] }] : []
    }),
  ).then((found) => found.flat())
  const suspects = tested.filter(({ seen }) => seen.length !== 1).map(({ webhook }) => webhook)
  const messages = tested
    .filter(({ seen }) => seen.length > 1)
    .map(({ pod, seen }) => {
      const namespace = namespaces.find(
        ({ name }) => name === stringAt(pod, 'metadata', 'namespace'),
      )
      const names = suspects
        .filter(({ reach }) => matchesSelectors(reach, namespace?.labels ?? {}, labelsIn(pod)))
        .map(({ name }) => name)
      return `${names.length > 1 ? 'one of the webhooks' : 'the webhook'} ${names.join(', ')} is called after images are pinned, and rewrote ${seen[0]} to ${seen[1]} in a dry run, so the new image name gets the digest of the original image`
    })
  const fix =
    'rewrite images with a MutatingPolicy instead, or give that configuration a name that sorts before that of Countersign'
  const untested = tested.filter(({ seen }) => seen.length === 0).map(({ webhook }) => webhook)
  return [
    ...[...new Set(messages)].map((message) => note('later-webhook', message, fix)),
    ...(untested.length > 0
      ? [note('not-tested', describeUntested(untested, 'no dry-run Pod showed what they do'))]
      : []),
  ]
}

/**
 * Returns a function that sends a Pod, and lists the names that its image had when it was pinned
 * and afterwards. The list is empty if the dry run does not show them.
 */
function createWatcher(
  webhooks: JsonObject[],
  { client, hash, image = DRY_RUN_IMAGE }: SearchOptions,
) {
  const groups = groupWebhooks([{ webhooks }], hash)
  const isOwn = (answer: string) => groups.some((group) => group.isOwnAnswer(answer))
  const sent = new Map<string, Promise<string[]>>()
  const send = async (pod: JsonObject) => {
    const containers = objectsAt(pod, 'spec', 'containers').map((each) => ({
      ...each,
      name: WATCHED_CONTAINER,
      image,
    }))
    return listSeenImages(
      (await createAsDryRun({ ...pod, spec: { containers } }, client)).warnings,
      isOwn,
    )
  }
  return (pod: JsonObject) => {
    const key = stringifyJson(pod)
    const seen = sent.get(key) ?? send(pod)
    sent.set(key, seen)
    return seen
  }
}

/** Returns the selectors and conditions that match the Pods which both webhooks get. */
function intersect(a: WebhookReach, b: WebhookReach): WebhookReach {
  const join = (...selectors: LabelSelector[]): LabelSelector => ({
    matchExpressions: selectors.flatMap(({ matchLabels = {}, matchExpressions = [] }) => [
      ...matchExpressions,
      ...Object.entries(matchLabels).map(([key, value]) => ({
        key,
        operator: 'In' as const,
        values: [value],
      })),
    ]),
  })
  return {
    ...a,
    namespaceSelector: join(a.namespaceSelector, b.namespaceSelector),
    objectSelector: join(a.objectSelector, b.objectSelector),
    matchConditions: [...a.matchConditions, ...b.matchConditions],
  }
}
