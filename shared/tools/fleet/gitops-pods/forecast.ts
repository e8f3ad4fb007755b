import type { KubeClient } from '../../../cluster/kube-client.ts'
import { AdmissionError } from '../../../errors.ts'
import { withoutDigest } from '../../../image/pin.ts'
import { stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import type { CompiledPolicy } from '../../../policy/types.ts'
import { creatorsOf } from '../../../policy/workload-pod.ts'
import { listImages, mapImages } from '../../pod-images.ts'
import { selectPolicies, toWebhookOptions } from '../../webhook/cluster-options.ts'
import { listOwnerKeys, type MappedTag } from '../../webhook/digest-map/format.ts'
import { findVerifiedLists } from '../../webhook/verified-list/cluster.ts'
import { parseMinor } from '../../webhook/version.ts'
import { mayHaveAddedDigests } from '../audit/added-digests.ts'
import { Namespaces } from '../audit/coverage.ts'
import { createApiSource } from '../audit/resources.ts'
import { createNextPod } from '../audit/templates/next-pod.ts'
import { readMap } from '../digest-map/role.ts'
import type { Subject } from '../inspect/wanted.ts'
import { listVerifiedListConditions } from '../verified-list/conditions.ts'
import { createCallFinder } from '../verified-list/forecast/calls.ts'
import { createListLookup } from '../verified-list/forecast/lookup.ts'
import { type GitOpsWorkload, readNewestPod } from './find.ts'

// The audit's forecast verifies images in order to say why a workload is not listed. This one asks
// only what the API server would do, so it needs no registry and no key.

export interface Reader extends Subject {
  client: KubeClient
  /** Countersign's webhook configurations in the cluster. */
  stored: readonly JsonObject[]
  /** Epoch milliseconds. */
  now: number
}

/** Tells whether the verified list lets a Pod skip the webhooks of all these policies. */
type ListTest = (
  workload: GitOpsWorkload,
  next: JsonObject,
  called: readonly CompiledPolicy[],
) => Promise<boolean>

/** Selects the workloads whose new Pods the webhooks would refuse while the functions are down. */
export async function selectRefused(
  workloads: readonly GitOpsWorkload[],
  reader: Reader,
): Promise<GitOpsWorkload[]> {
  const { deployment, cluster, hash, client } = reader
  const minor = parseMinor(cluster.kubernetes)
  const options = toWebhookOptions(deployment, cluster, hash, {
    target: { kind: 'url', base: '' },
    ...(minor !== undefined && { minor }),
  })
  const findCalls = await createCallFinder(selectPolicies(deployment, cluster, hash), options, {
    namespaces: await Namespaces.list(createApiSource(client)),
    // Functions that are down deny nothing, so only the webhooks that fail closed count.
    isAuditOnly: true,
  })
  const refused: GitOpsWorkload[] = []
  let isListed: ListTest | undefined
  for (const workload of workloads) {
    const { pod } = createNextPod(workload.object)
    const { called } = findCalls(pod, getCreator(workload))
    if (called.length === 0) continue
    isListed ??= await createListTest(reader)
    if (!(await isListed(workload, pod, called))) refused.push(workload)
  }
  return refused
}

function getCreator({ object }: GitOpsWorkload) {
  return creatorsOf(object.kind === 'Deployment' ? 'ReplicaSet' : 'StatefulSet')[0]
}

async function createListTest(reader: Reader): Promise<ListTest> {
  const { client, stored, now } = reader
  const { replacements } = reader.cluster
  if (replacements === undefined) return async () => false
  const listConditions = listVerifiedListConditions(stored)
  const [{ lists, passing }, lookup, map] = await Promise.all([
    findVerifiedLists(reader),
    createListLookup({ client, listConditions }, { ...replacements, now }),
    replacements.tags ? readMap(client) : undefined,
  ])
  if (lookup.unread !== undefined) throw new AdmissionError('CLUSTER_REFUSED', lookup.unread)
  return async (workload, next, called) => {
    const running = await readNewestPod(client, workload)
    const sent = running ? asSent(running, next) : next
    // Without a Pod, the key of its owner is unknown.
    const isOwn = ({ owner }: MappedTag) => !running || listOwnerKeys(running).includes(owner)
    const mapped = withMappedDigests(sent, map?.tags.filter(isOwn) ?? [])
    const asked = [
      ...lists.map((list) => ({ list, object: list.digestMap ? mapped : sent })),
      ...passing.map((list) => ({ list, object: mapped })),
    ]
    const user = getCreator(workload)
    return called.every((policy) => {
      const own = asked.filter(({ list }) => list.policies.includes(policy))
      // The webhooks' own conditions work out the entry's name.
      const isSkipped = own.every((each) => lookup.find({ ...each, name: '', user }) === 'listed')
      return own.length > 0 && isSkipped
    })
  }
}

/** Takes the digests that admission may have added out of a running Pod. */
function asSent(running: JsonObject, next: JsonObject): JsonObject {
  if (!mayHaveAddedDigests(running)) return running
  const written = listImages(next)
  return mapImages(running, (image) => (written.includes(image) ? image : withoutDigest(image)))
}

function withMappedDigests(pod: JsonObject, tags: readonly MappedTag[]): JsonObject {
  const namespace = stringAt(pod, 'metadata', 'namespace')
  return mapImages(pod, (image) => {
    const found = tags.find((each) => each.namespace === namespace && each.tag === image)
    return found ? `${image}@${found.digest}` : image
  })
}
