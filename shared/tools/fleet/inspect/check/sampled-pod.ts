import { toPodCreation } from '../../../../admission/creation.ts'
import { fromBase64Url } from '../../../../bytes.ts'
import { applyConditions } from '../../../../engine/apply-policies.ts'
import { listEndedExceptions } from '../../../../engine/messages/ended-exceptions.ts'
import { apiHost, isReference, parseReference } from '../../../../image/reference.ts'
import { getName, objectAt, objectsAt, stringAt, withMetadata } from '../../../../json/fields.ts'
import { type JsonObject, stringifyJson } from '../../../../json.ts'
import { KIB } from '../../../../limits/units.ts'
import { getImages, mayMatchImage } from '../../../../policy/images.ts'
import { matchesConstraints, matchesPodCreation } from '../../../../policy/match.ts'
import { loadRuntime, type PreparedPolicy, preparePolicy } from '../../../../policy/prepare.ts'
import { createView, type RequestView } from '../../../../policy/request-view.ts'
import { requiresSignature } from '../../../../policy/required-signatures.ts'
import { matchesLabels } from '../../../../policy/selector.ts'
import { type CompiledPolicy, isImagePolicy, policyId } from '../../../../policy/types.ts'
import { getAnnotation, OUTCOMES_ANNOTATION, SEAL_ANNOTATION } from '../../../../seal/annotation.ts'
import { groupsOf } from '../../../grouped.ts'
import { listImages } from '../../../pod-images.ts'
import { selectPolicies } from '../../../webhook/cluster-options.ts'
import { readAddedDigests } from '../../audit/added-digests.ts'
import { dropDebugContainers, readPod } from '../../audit/pod.ts'
import type { Namespace } from '../dry-run/namespaces.ts'
import type { DeployedCluster } from '../wanted.ts'

/**
 * The largest Pod that is asked about, in characters. It travels in an annotation, and all
 * annotations of a Pod may have 256 KiB.
 */
const MAX_POD_CHARS = 128 * KIB

const DROPPED_ANNOTATIONS = [
  SEAL_ANNOTATION,
  OUTCOMES_ANNOTATION,
  'kubectl.kubernetes.io/last-applied-configuration',
]

/** A running Pod, in the form in which it would be submitted if it were created again. */
export interface SampledPod {
  /** `namespace/name`. */
  name: string
  namespace: Namespace
  object: JsonObject
  /** The images of the containers, as the Pod's spec names them. */
  images: string[]
  /** The images to which admission has added their digests, according to the Pod's record. */
  addedDigests?: readonly string[] | undefined
  /** A key that is equal for all Pods of one workload, whatever their images are. */
  workload: string
  /** The images that the Pod's seal names. There are none if a policy has failed the Pod. */
  sealedImages: string[]
  /** The `policyId` of each policy that matches only sealed images of the Pod. */
  verifiedBy: Set<string>
  /** True if every image was pinned or pulled, which proves that it once existed. */
  hasDigests: boolean
  created: string
  /** This member is set if MutatingPolicies would give the next Pod other images than those that run. */
  rewrites?: readonly [ImageRewrite, ...ImageRewrite[]]
}

export interface ImageRewrite {
  /** The image of the running container. It is undefined if a policy adds the container. */
  running: string | undefined
  /** The image as the workload's template has it, or else the running one. */
  from: string | undefined
  to: string
  /** The keys of the MutatingPolicies that rewrite images of this Pod. */
  policies: readonly string[]
}

/**
 * Lists the cluster's policies that match the creation of a Pod, without their autogen variants.
 */
export function listPodPolicies({ deployment, cluster, hash }: DeployedCluster): CompiledPolicy[] {
  return selectPolicies(deployment, cluster, hash).filter(
    ({ autogen, matchConstraints }) => !autogen && matchesPodCreation(matchConstraints),
  )
}

/**
 * Returns undefined for a Pod that has finished, is a mirror Pod, is too large, or is in none of
 * these namespaces.
 */
export function toSampledPod(
  stored: JsonObject,
  namespaces: ReadonlyMap<string, Namespace>,
): SampledPod | undefined {
  const read = readPod(stored)
  const namespace = read && namespaces.get(read.namespace)
  if (!read || !namespace || getAnnotation(stored, 'kubernetes.io/config.mirror')) return undefined
  const { name, object, containers } = dropDebugContainers(read)
  const annotations = Object.entries(objectAt(object, 'metadata', 'annotations')).filter(
    ([key]) => !DROPPED_ANNOTATIONS.includes(key),
  )
  const kept = withMetadata(object, {
    annotations: annotations.length > 0 ? Object.fromEntries(annotations) : undefined,
  })
  if (stringifyJson(kept).length > MAX_POD_CHARS) return undefined
  const images = [...new Set(containers.map(({ image }) => image))]
  const withVolumes = [...new Set(listImages(object))]
  const [owner] = objectsAt(object, 'metadata', 'ownerReferences')
  return {
    name: `${namespace.name}/${name}`,
    namespace,
    object: kept,
    images,
    addedDigests: readAddedDigests(stored).recorded,
    workload: `${namespace.name}/${getWorkloadName(owner) ?? withVolumes}`,
    sealedImages: selectSealed(withVolumes, stored),
    verifiedBy: new Set(),
    hasDigests: containers.every(({ digest, configDigest }) => digest ?? configDigest),
    created: stringAt(object, 'metadata', 'creationTimestamp'),
  }
}

/**
 * Returns the images that the Pod's seal names, without verifying the seal. Having a seal is not
 * enough, because a Pod gets one even if no policy covers its images.
 */
function selectSealed(images: readonly string[], pod: JsonObject): string[] {
  if (/"status":"(fail|error)"/.test(getAnnotation(pod, OUTCOMES_ANNOTATION) ?? '')) return []
  const [, , body = ''] = getAnnotation(pod, SEAL_ANNOTATION)?.split('.') ?? []
  const text = new TextDecoder().decode(fromBase64Url(body))
  return images.filter((image) => text.includes(JSON.stringify(image)))
}

/** Drops the suffix in which the ReplicaSets of a Deployment, or the Jobs of a CronJob, differ. */
function getWorkloadName(owner: JsonObject | undefined): string | undefined {
  if (owner === undefined) return undefined
  const [kind, name] = [stringAt(owner, 'kind'), stringAt(owner, 'name')]
  const suffix = { ReplicaSet: /-[a-z0-9]{6,10}$/, Job: /-\d{8,}$/ }[kind]
  return `${kind}/${suffix ? name.replace(suffix, '') : name}`
}

export interface Covered {
  /** A `policyId`. */
  policy: string
  registry: string
  /** An exception exempts the whole Pod from the policy. */
  isExempt: boolean
  /** The images that an image policy matches. */
  matched: readonly string[]
  /** The images in `matched` that the policy evaluates, because no exception exempts them. */
  images: readonly string[]
  /** The members of `images` that could not pass the policy without a signature. */
  needSignature: readonly string[]
  /** The exceptions that exempt the Pod, or may exempt some of its images. */
  exceptions: readonly string[]
  /** The Pod's seal has each image that the policy covers. */
  wasVerified: boolean
  /** The exceptions that would exempt the Pod, had they not ended. */
  ended: readonly string[]
}

/** False if exceptions leave the policy nothing to evaluate in the Pod. */
export function isEvaluated({ isExempt, matched, images }: Covered): boolean {
  return !isExempt && (matched.length === 0 || images.length > 0)
}

/**
 * Returns a function that lists the policies which cover a Pod, once for each registry of the
 * matched images.
 */
export async function createCoverage(
  policies: readonly CompiledPolicy[],
  { now, exceptions }: { now: number; exceptions: ReadonlySet<string> | undefined },
): Promise<(pod: SampledPod) => Covered[]> {
  const prepare = async (policy: CompiledPolicy) => {
    const { namespaceSelector = {}, ...matchConstraints } = policy.matchConstraints
    const prepared = preparePolicy({ ...policy, matchConstraints }, await loadRuntime(policy))
    return { prepared, namespaceSelector }
  }
  const all = await Promise.all(policies.map(prepare))
  const mayCover = createImageFilter(all.map(({ prepared }) => prepared))
  // A condition that needs a lookup ends in an error, and its policy counts as covering the Pod.
  const lookups = () => () => ({ kind: 'error' as const, message: 'not looked up' })
  return ({ namespace: { name: namespace, labels }, object, sealedImages, addedDigests }) => {
    const request = toPodCreation({ name: getName(object), namespace, object })
    const view = createView({ ...request, addedDigests })
    const matching = all.flatMap(({ prepared, namespaceSelector }) =>
      mayCover(prepared, view) &&
      (prepared.policy.namespace ?? namespace) === namespace &&
      matchesLabels(namespaceSelector, labels) &&
      matchesConstraints(prepared.policy.matchConstraints, request)
        ? prepared
        : [],
    )
    const applied = applyConditions(matching, view, {
      now: () => now,
      enabled: exceptions,
      lookups,
    })
    const applying = [
      ...applied.policies.map((prepared) => ({ prepared, isExempt: false, by: [] })),
      ...applied.findings.map(({ prepared, exempt, exceptions: by = [] }) => ({
        prepared,
        isExempt: !!exempt,
        by,
      })),
    ]
    return applying.flatMap(({ prepared, isExempt, by }) => {
      const ended = isExempt
        ? []
        : listEndedExceptions({ prepared, reasons: [] }, view, now, exceptions).map(
            ({ name }) => name,
          )
      const policy = policyId(prepared.policy)
      const found = isImagePolicy(prepared.policy) ? getImages(prepared, view) : undefined
      const images = found?.status === 'ok' ? found.all : undefined
      const wasVerified =
        sealedImages.length > 0 && (images ?? []).every((each) => sealedImages.includes(each))
      const partial = applied.exemptions.get(prepared)
      const evaluated = isExempt ? [] : (images ?? []).filter((each) => !partial?.namesImage(each))
      const needSignature = evaluated.filter(
        (each) => prepared.policy.required || requiresSignature(prepared, view, each),
      )
      return [...new Set(images?.map(getRegistry) ?? [''])].map((registry) => ({
        wasVerified,
        policy,
        registry,
        isExempt,
        matched: images ?? [],
        images: evaluated,
        needSignature,
        exceptions: partial?.exceptions ?? by,
        ended,
      }))
    })
  }
}

/**
 * Returns a test that is false for an image policy which matches no image of a request. Policies
 * with the same extractors share one list of the images, so that each costs only its globs.
 */
function createImageFilter(all: readonly PreparedPolicy[]) {
  const getKey = ({ policy }: PreparedPolicy) =>
    JSON.stringify(policy.images.map(({ name, expression }) => [name, expression.source]))
  const forAnyImage = new Map<PreparedPolicy, PreparedPolicy>()
  for (const same of groupsOf(
    all.filter(({ policy }) => isImagePolicy(policy)),
    getKey,
  )) {
    const unfiltered = { ...same[0], references: [] }
    for (const each of same) forAnyImage.set(each, unfiltered)
  }
  return (prepared: PreparedPolicy, view: RequestView): boolean => {
    const unfiltered = forAnyImage.get(prepared)
    const found = unfiltered && getImages(unfiltered, view)
    return found?.status !== 'ok' || found.all.some((image) => mayMatchImage(prepared, view, image))
  }
}

export function getRegistry(image: string): string {
  return isReference(image) ? apiHost(parseReference(image)) : ''
}
