import { applyPatch } from '../admission/patch.ts'
import type { AdmissionRequest, JsonPatchOperation } from '../admission/types.ts'
import { type AdmissionError, toAdmissionError } from '../errors.ts'
import { createView, type RequestView } from '../policy/request-view.ts'
import type { CompiledPolicy } from '../policy/types.ts'
import type { ResolvePurpose } from '../registry/types.ts'
import type { Resolver } from './host-calls/resolver.ts'
import { describeUnpinned } from './messages/outage.ts'
import { isResolved, type Pin } from './pins.ts'

/** The digests of tags, and the tags that could not be resolved. */
export interface Pinning {
  digests: ReadonlyMap<string, string>
  failures: readonly PinningFailure[]
}

/** A policy's images that could not be pinned. */
export interface PinningFailure {
  policy: CompiledPolicy
  /** The outage prefix and Kyverno's `mutateDigest` message, listing each image and its error. */
  message: string
  images: readonly Failure[]
}

/** Groups the policies by the tags that they resolve, in the order of the pins. */
export function groupByTag(pins: readonly Pin[]): Map<string, CompiledPolicy[]> {
  const groups = new Map<string, CompiledPolicy[]>()
  for (const { image, policy } of pins.filter(isResolved)) {
    const others = groups.get(image) ?? []
    if (!others.includes(policy)) groups.set(image, [...others, policy])
  }
  return groups
}

/** Resolves the pins' tags to their current digests. */
export async function resolvePins(
  pins: readonly Pin[],
  resolver: Resolver,
): Promise<Pinning & { errors: Failure[] }> {
  const requested = groupByTag(pins)
  const digests = new Map<string, string>()
  const failures = new Map<string, Failure>()
  await Promise.all(
    [...requested].map(async ([image, by]) => {
      try {
        digests.set(image, await findDigest(image, by, getPurpose(image, pins), resolver))
      } catch (thrown) {
        failures.set(image, { image, error: toAdmissionError(thrown, 'resolving') })
      }
    }),
  )
  const required = groupByTag(pins.filter(({ onlyTo }) => !onlyTo))
  return { digests, failures: byPolicy(required, failures), errors: [...failures.values()] }
}

/** Why an image has no digest. */
interface Failure {
  image: string
  error: AdmissionError
}

/** In the order of the policies, and of the images in the object. */
function byPolicy(
  requested: ReadonlyMap<string, readonly CompiledPolicy[]>,
  failures: ReadonlyMap<string, Failure>,
): PinningFailure[] {
  const all = new Map<CompiledPolicy, Failure[]>()
  for (const [image, policies] of requested) {
    const failure = failures.get(image)
    if (failure === undefined) continue
    for (const policy of policies) all.set(policy, [...(all.get(policy) ?? []), failure])
  }
  return [...all].map(([policy, each]) => ({
    policy,
    message: describeUnpinned(each),
    images: each,
  }))
}

function getPurpose(image: string, pins: readonly Pin[]): ResolvePurpose {
  return pins.some((pin) => pin.image === image && pin.needsOrigin) ? 'pin' : 'write'
}

/**
 * Resolves with each policy's logins until one succeeds; every policy then verifies that digest
 * with its own. Throws the first error.
 */
export async function findDigest(
  image: string,
  policies: readonly CompiledPolicy[],
  purpose: ResolvePurpose,
  resolver: Resolver,
): Promise<string> {
  const logins = new Map(policies.map((policy) => [JSON.stringify(policy.credentials), policy]))
  const errors: unknown[] = []
  for (const policy of logins.values()) {
    try {
      return await resolver.resolve(image, policy, purpose)
    } catch (thrown) {
      errors.push(thrown)
    }
  }
  throw errors[0]
}

/** The request with the digests that these patches add. It is the same request if there is no patch. */
export function withPatches(
  request: AdmissionRequest,
  patches: readonly JsonPatchOperation[],
): AdmissionRequest {
  if (request.object === null || patches.length === 0) return request
  const images = patches.flatMap((each) => ('value' in each ? String(each.value) : []))
  const addedDigests = [...new Set([...(request.addedDigests ?? []), ...images])]
  return { ...request, object: applyPatch(request.object, patches), addedDigests }
}

/** The view of the patched request. Without a patch it is the same one, whose images are known already. */
export function patchView(view: RequestView, patches: readonly JsonPatchOperation[]): RequestView {
  return patches.length === 0 ? view : createView(withPatches(view.request, patches), view)
}
