import type { AdmissionRequest } from '../../../admission/types.ts'
import type { AppliedPolicy, Engine, EngineCall } from '../../../engine/types.ts'
import { AdmissionError } from '../../../errors.ts'
import { pinnedDigest } from '../../../image/pin.ts'
import { objectAt, objectsAt } from '../../../json/fields.ts'
import { policyKey } from '../../../policy/types.ts'
import { listPinnedTexts } from '../../../seal/added-digests.ts'
import { selectAdded } from './added-digests.ts'
import {
  type Container,
  getRunningReference,
  hasDebugContainers,
  type RunningPod,
  toCreateRequest,
  toDebugRequest,
} from './pod.ts'
import { type AuditPlan, listCalls } from './policies.ts'
import type { PodFinding, RunningImage } from './report.ts'

/** The results of one request, by policy key. */
export type Results = ReadonlyMap<string, AppliedPolicy>

/** How admission would treat the Pod that is created next. */
export interface NextAdmission {
  /** The images that its creator sends, one for each container. */
  images: readonly string[]
  /** The request that validate would get. */
  request: AdmissionRequest
}

interface ReplayOptions {
  listsSigned?: boolean
  /** The Pod's images whose digests admission has added. */
  addedDigests?: readonly string[] | undefined
  next?: NextAdmission | undefined
}

/**
 * Sends one Pod through the validate phase, with different images: as its creation or, if it has
 * debug containers, as the request that adds them.
 */
export class Replay {
  readonly #results = new Map<string, Results>()
  readonly #pod: RunningPod
  readonly #plan: AuditPlan
  readonly #validate: Engine['validate']
  readonly #signal: AbortSignal
  readonly #next: NextAdmission | undefined
  readonly #added: readonly string[]
  /** The results say which images each policy has verified, which costs further evaluations. */
  readonly listsSigned: boolean

  constructor(
    pod: RunningPod,
    plan: AuditPlan,
    validate: Engine['validate'],
    signal: AbortSignal,
    { listsSigned = false, addedDigests = [], next }: ReplayOptions = {},
  ) {
    this.#pod = pod
    this.#plan = plan
    this.#validate = validate
    this.#signal = signal
    this.#next = next
    this.#added = addedDigests
    this.listsSigned = listsSigned
  }

  /**
   * Evaluates the Pod with these images, one for each container. Throws if the engine could not
   * evaluate the request.
   */
  run(images: readonly string[]): Promise<Results> {
    return this.#send(JSON.stringify(images), this.#pod, images)
  }

  /**
   * Like `run`, for one policy. It has a result even if it matches none of these images, so that a
   * pass can be told from a policy that does not apply to the Pod.
   */
  async getResult(policy: string, images: readonly string[]): Promise<AppliedPolicy | undefined> {
    const result = (await this.run(images)).get(policy)
    return result ?? (await this.runWithUnmatched(images)).get(policy)
  }

  /** The request that would create the Pod with these images. */
  toRequest(images: readonly string[]): AdmissionRequest {
    return toReplayedRequest(this.#pod, images, this.#added)
  }

  /** Like `run`, with a result also for the policies that match none of these images. */
  runWithUnmatched(images: readonly string[]): Promise<Results> {
    return this.#send(`all ${JSON.stringify(images)}`, this.#pod, images, true)
  }

  /** Evaluates the Pod with this image in every container, and without its image volumes. */
  runAlone(image: string): Promise<Results> {
    const { object, containers } = this.#pod
    const spec = objectAt(object, 'spec')
    const volumes = objectsAt(spec, 'volumes').filter((each) => each.image === undefined)
    const alone = { ...object, spec: { ...spec, ...(spec.volumes !== undefined && { volumes }) } }
    return this.#send(
      image,
      { ...this.#pod, object: alone },
      containers.map(() => image),
    )
  }

  async #send(
    key: string,
    pod: RunningPod,
    images: readonly string[],
    listsUnmatched = false,
  ): Promise<Results> {
    const known = this.#results.get(key)
    if (known !== undefined) return known
    const plan = this.#plan
    const next = this.#next
    const isNext = pod === this.#pod && next?.images.join() === images.join()
    const creation = isNext ? next.request : toReplayedRequest(pod, images, this.#added)
    const [request, routes] = hasDebugContainers(pod)
      ? [toDebugRequest(creation), plan.debugRoutes ?? []]
      : [creation, plan.routes]
    const results = new Map<string, AppliedPolicy>()
    for (const call of listCalls(plan, request.namespace, this.#signal, routes)) {
      const { applied, status } = await this.#validate(request, {
        ...call,
        // If the Pod is not pinned yet, validate evaluates a tag with the digest that it would get.
        ...(isNext && isAtAdmission(call, plan, request.namespace)
          ? plan.pinning
          : { pin: 'nothing' }),
        forCommand: { standsInForMutate: true, listsSigned: this.listsSigned, listsUnmatched },
      })
      if (applied === undefined) throw new AdmissionError('INTERNAL', status?.message ?? '')
      for (const result of applied()) results.set(result.policy, result)
    }
    this.#results.set(key, results)
    return results
  }
}

/** Expressions see a tag as it was sent, also if the Pod is evaluated with the digest that it runs. */
export function toReplayedRequest(
  pod: RunningPod,
  images: readonly string[],
  added: readonly string[] = [],
): AdmissionRequest {
  const request = toCreateRequest(pod, images)
  const addedDigests = selectAdded(
    listPinnedTexts(request.object),
    pod.containers.map(({ image }) => image),
    added,
  )
  return { ...request, addedDigests }
}

/** False for a call of policies that run only in background scans, and so get no digest from mutate. */
function isAtAdmission(
  { scope, policies: [name = ''] }: EngineCall,
  plan: AuditPlan,
  namespace = '',
) {
  const key = policyKey({ name, ...(scope === 'nivpol' && { namespace }) })
  return plan.policies.get(key)?.policy.admission !== false
}

/** True if this reference is the container's image, to which the engine may have added a digest. */
export function isEvaluatedAs(container: RunningImage, evaluated: string): boolean {
  if (container.digest !== undefined) return evaluated === getRunningReference(container)
  return evaluated === container.image || evaluated.startsWith(`${container.image}@`)
}

/** Lists the images that a policy evaluated. After an error, only its `checks` name them. */
export function listEvaluatedImages({ images, checks }: AppliedPolicy): string[] {
  return [...new Set([...images, ...checks.map(({ image }) => image)])]
}

/** Lists the images that the reasons name, or else all images that the policy evaluated. */
export function listFailing(result: AppliedPolicy): string[] {
  const named = result.reasons.map(({ image }) => image)
  return named.length > 0 ? [...new Set(named)] : listEvaluatedImages(result)
}

/** Selects the containers that run one of these references. */
export function selectContainers(containers: readonly Container[], evaluated: readonly string[]) {
  return containers.filter((each) => evaluated.some((image) => isEvaluatedAs(each, image)))
}

/** Returns the distinct pairs of image and digest. */
export function toRunningImages(containers: readonly RunningImage[]): RunningImage[] {
  const entries = containers.map(
    ({ image, digest }) => [`${image} ${digest}`, { image, digest }] as const,
  )
  return [...new Map(entries).values()]
}

/** Splits a reference that no container has, such as that of an image volume. */
export function toRunningImage(reference: string): RunningImage {
  return { image: reference, digest: pinnedDigest(reference) }
}

/** The reasons of a result, with each image named as the spec names it. */
export function toReasons(
  reasons: AppliedPolicy['reasons'],
  containers: readonly RunningImage[],
): PodFinding['reasons'] {
  return reasons.map(({ image, attestor, attestation, reason }) => ({
    image: containers.find((each) => isEvaluatedAs(each, image))?.image ?? image,
    attestor,
    reason: attestation === undefined ? reason : `attestation ${attestation}: ${reason}`,
  }))
}
