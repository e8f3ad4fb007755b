import { type Diagnosis, skip, warn } from '#cli/common/webhooks/diagnosis.ts'
import { parseReview } from '#shared/admission/review.ts'
import { recordKey } from '#shared/engine/messages/reporting.ts'
import { parseJson } from '#shared/json.ts'
import { getImages } from '#shared/policy/images.ts'
import { loadRuntime, preparePolicy } from '#shared/policy/prepare.ts'
import { createView } from '#shared/policy/request-view.ts'
import { type CompiledPolicy, isImagePolicy } from '#shared/policy/types.ts'
import { createDryRunReview } from '#shared/tools/fleet/inspect/dry-run/request.ts'
import { createTestPod, getOutcomes } from './pods.ts'

/** Reports that registries and keys were not tested, because there was no image. */
export const NO_IMAGE: Diagnosis = skip(
  'image',
  'the test Pod had no image, since no policy names a registry: registries and keys were not tested',
  'pass one of your signed images with --image',
)

/**
 * Warns if no policy checked the image, since an admitted Pod then says nothing about registries
 * and keys. `mutated` has the test Pod as each mutating webhook returned it.
 */
export async function checkImageEvaluated(
  image: string,
  policies: readonly CompiledPolicy[],
  mutated: readonly Record<string, unknown>[],
): Promise<Diagnosis[]> {
  const view = createView(parseReview(parseJson(createDryRunReview(createTestPod(image)).body)))
  const matching: string[] = []
  for (const policy of policies.filter(isImagePolicy)) {
    const images = getImages(preparePolicy(policy, await loadRuntime(policy)), view)
    if (images.status === 'error' || images.all.length > 0)
      matching.push(recordKey(policy, policies))
  }
  const isEvaluated = mutated
    .flatMap((pod) => [...getOutcomes(pod)])
    .some(([key, { status }]) => matching.includes(key) && status !== 'skip')
  if (isEvaluated) return []
  const cause =
    matching.length === 0
      ? `no policy matches ${image}`
      : `no policy checks ${image} in the test Pod, which is in the namespace default and has no labels`
  const fix = 'pass an image that matchImageReferences covers and that no exception exempts'
  return [warn('image', `${cause}: registries and keys were not tested`, fix)]
}
