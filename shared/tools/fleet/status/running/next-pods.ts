import { readContainerImages, readRewrittenImages } from '../../../../admission/rewritten-images.ts'
import type { KubeClient } from '../../../../cluster/kube-client.ts'
import { withoutDigest } from '../../../../image/pin.ts'
import { getName, objectAt, objectsAt, stringAt, withMetadata } from '../../../../json/fields.ts'
import { isJsonEqual, type JsonObject } from '../../../../json.ts'
import { policyKeys } from '../../../../policy/types.ts'
import { getAnnotation } from '../../../../seal/annotation.ts'
import { groupsOf } from '../../../grouped.ts'
import { getRepository, withContainerImages } from '../../../pod-images.ts'
import { createNextPod } from '../../audit/templates/next-pod.ts'
import type { ImageRewrite, SampledPod } from '../../inspect/check/sampled-pod.ts'
import { fail, note, type Problem } from '../../inspect/problems.ts'
import type { DeployedCluster } from '../../inspect/wanted.ts'
import {
  createMutator,
  listMutatingPolicies,
  type Mutated,
  type Mutator,
  mayRewriteImages,
} from './mutator.ts'
import { readOwners } from './owners.ts'
import { noteUnusedTargets } from './rewrite-targets.ts'

// Admission mutates a Pod first, and then verifies it. A running Pod was mutated by the policies of
// its time, so its replacement is computed from its owner's template.

/** The API server sets this annotation when a LimitRange has filled in resources. */
const LIMIT_RANGER = 'kubernetes.io/limit-ranger'

export interface NextPods {
  /** The Pod that would replace each running Pod, as far as it is known. */
  next: ReadonlyMap<SampledPod, SampledPod>
  problems: Problem[]
}

/** Applies the files' MutatingPolicies to the Pods that would replace these running Pods. */
export async function mutatePods(
  reader: DeployedCluster & { client: KubeClient; now: number; signal: AbortSignal },
  pods: readonly SampledPod[],
  hasOtherWebhooks: boolean,
): Promise<NextPods> {
  const mutator = pods.length > 0 ? await createMutator(reader) : undefined
  if (mutator === undefined) return { next: new Map(), problems: [] }
  const { byPod, isForbidden } = await readOwners(reader.client, pods)
  const isAlone = !hasOtherWebhooks && !mutator.isPartial
  const results = await Promise.all(
    pods.map(async (pod) => ({
      pod,
      ...(await replacePod(pod, byPod.get(pod), mutator, isAlone)),
    })),
  )
  const denied = results.flatMap(({ pod, denial }) => (denial ? { pod, ...denial } : []))
  const denials = groupsOf(denied, ({ policy }) => policy).map(([{ pod, policy, message }]) =>
    fail(
      'rewrite-fails',
      `MutatingPolicy ${policy} would change the replacement of Pod ${pod.name} so that it is denied: ${message}`,
      `correct MutatingPolicy ${policy}, or the image policy if the new image name is right, and deploy`,
    ),
  )
  const next = new Map(results.map(({ pod, next: made = pod }) => [pod, made]))
  const unused = denials.length > 0 ? [] : await noteUnusedTargets(mutator, [...next.values()])
  return {
    next,
    problems: [...denials, ...unused, ...(isForbidden ? noteUnreadOwners(reader) : [])],
  }
}

function noteUnreadOwners(subject: DeployedCluster): Problem[] {
  const rewriting = listMutatingPolicies(subject).filter(mayRewriteImages)
  if (rewriting.length === 0) return []
  return [
    note(
      'policy-not-tried',
      `this login could not list workloads, so these policies were not tried on their templates: ${policyKeys(rewriting).join(', ')}`,
      `use a login that may list workloads, such as that of \`countersign rbac --cluster ${subject.cluster.name} --for sync audit\``,
    ),
  ]
}

/** `isAlone` says that nothing but these policies changes new Pods. */
async function replacePod(
  running: SampledPod,
  owner: JsonObject | undefined,
  mutator: Mutator,
  isAlone: boolean,
): Promise<{ next?: SampledPod } & Pick<Mutated, 'denial'>> {
  const kind = stringAt(owner, 'kind') || 'Pod'
  const again = await mutateAgain(running.object, kind, mutator)
  const sent = owner ? createNextPod(owner).pod : running.object
  const { pod: mutated, denial } = owner ? await mutator.mutate(sent, kind) : again
  if (mutated === undefined) return { denial }
  // The running Pod is the better base, because it includes what other webhooks and LimitRanges
  // add. The template is used only if the running Pod is outdated and nothing else changes Pods.
  const isOutdated = again.pod !== undefined && !isJsonEqual(again.pod, running.object)
  const usesTemplate =
    owner && isOutdated && isAlone && !getAnnotation(running.object, LIMIT_RANGER)
  const base = usesTemplate ? withIdentity(mutated, running.object) : (again.pod ?? running.object)
  const [now, written, made] = [
    readContainerImages(running.object),
    readContainerImages(sent),
    readContainerImages(mutated),
  ]
  const changes: Omit<ImageRewrite, 'policies'>[] = []
  const object = withContainerImages(base, (image, name) => {
    const [current, to] = [now.get(name), made.get(name)]
    const from = written.get(name) ?? current
    if (to === undefined) return current ?? image
    // No current policy rewrites this image. If the running image differs from the template's, an
    // earlier policy or another webhook may have rewritten it.
    const mayBeForeign = !isAlone && !readRewrittenImages(running.object).has(name)
    if (to === from)
      return current && (mayBeForeign || getRepository(to) === getRepository(current))
        ? current
        : to
    if (current && from && !isNewName(current, from, to)) return current
    changes.push({ running: current, from, to })
    return to
  })
  const images = [...new Set(readContainerImages(object).values())]
  const policies = changes.length > 0 ? await findRewriters(sent, kind, mutator) : []
  const [first, ...others] = changes.map((each) => ({ ...each, policies }))
  if (first) return { next: { ...running, object, images, rewrites: [first, ...others] } }
  const hasDigests = running.hasDigests && images.every((each) => running.images.includes(each))
  return { next: { ...running, object, images, hasDigests } }
}

/** Names the policies that rewrite the Pod's images, or all of them if none does so alone. */
async function findRewriters(pod: JsonObject, kind: string, mutator: Mutator): Promise<string[]> {
  const alone = (await mutator.listRewrites(pod, kind)).map(({ policy }) => policy)
  return policyKeys(alone.length > 0 ? alone : mutator.policies)
}

/**
 * Mutates a Pod that may have been mutated before. If the policies are not idempotent, as when one
 * always adds a prefix, this would apply them twice, so no Pod is returned.
 */
async function mutateAgain(pod: JsonObject, kind: string, mutator: Mutator): Promise<Mutated> {
  const once = await mutator.mutate(pod, kind)
  if (once.pod === undefined || isJsonEqual(once.pod, pod)) return once
  const twice = await mutator.mutate(once.pod, kind)
  return twice.pod && isJsonEqual(twice.pod, once.pod) ? once : { pod: undefined }
}

/**
 * True if a rewrite gives an image another repository or tag than the running one. A tag that comes
 * from the template, as during a rollout, or an added digest does not count.
 */
function isNewName(running: string, from: string, to: string): boolean {
  if (getRepository(to) !== getRepository(running)) return true
  const getTag = (image: string) => /:[^:/]+$/.exec(withoutDigest(image))?.[0]
  return getTag(to) !== getTag(from) && getTag(to) !== getTag(running)
}

/** Gives a template's Pod the running Pod's name, and the pull secrets of its service account. */
function withIdentity(pod: JsonObject, running: JsonObject): JsonObject {
  const own = objectsAt(pod, 'spec', 'imagePullSecrets')
  const imagePullSecrets = [
    ...own,
    ...objectsAt(running, 'spec', 'imagePullSecrets').filter(
      ({ name }) => !own.some((each) => each.name === name),
    ),
  ]
  const spec = {
    ...objectAt(pod, 'spec'),
    ...(imagePullSecrets.length > 0 && { imagePullSecrets }),
  }
  return withMetadata({ ...pod, spec }, { name: getName(running) })
}
