import { readContainerImages } from '../../../admission/rewritten-images.ts'
import { withoutDigest } from '../../../image/pin.ts'
import type { JsonObject } from '../../../json.ts'
import { listPlacedImages, undoRewrites, withContainerImages } from '../../pod-images.ts'
import type { PodMutator } from '../audit/templates/mutations.ts'
import { type ExpectedPod, expectPod } from './expected-pod.ts'

/**
 * Expects the images of an operator or injector as it sends them, if `shown` records that they were
 * rewritten. The policy may be gone, and one that fails open does not run during an outage.
 */
export async function withSentImages(
  pods: readonly ExpectedPod[],
  { shown, running }: { shown: JsonObject; running: readonly JsonObject[] },
  mutate: PodMutator | undefined,
): Promise<ExpectedPod[]> {
  const hasBareForm = pods.some(({ mutated }) => mutated)
  const expand = async (pod: ExpectedPod): Promise<ExpectedPod[]> => {
    const { object, sender, injected } = pod
    const bare = undoRewrites(object, pod.origin ? (injected ?? []) : undefined, shown)
    if (bare === object) return [pod]
    const expect = (other: JsonObject): ExpectedPod => {
      const foreign = listPlacedImages(other).filter(({ place }) =>
        pod.foreign.some((each) => each.place === place),
      )
      return { ...pod, ...expectPod(other, sender, foreign, running) }
    }
    if (pod.mutated) return [expect(bare)]
    const sent = readContainerImages(bare)
    const next = readContainerImages((await mutate?.({ pod: bare }, sender))?.pod ?? bare)
    const full = withContainerImages(object, (image, name) => {
      const other = sent.get(name) === image ? image : (next.get(name) ?? image)
      return other === withoutDigest(image) ? image : other
    })
    const isRewritten = [...sent].some(([name, image]) => next.get(name) !== image)
    return isRewritten && !hasBareForm
      ? [expect(full), { ...expect(bare), mutated: full }]
      : [expect(full)]
  }
  return (await Promise.all(pods.map(expand))).flat()
}
