import { withoutDigest } from '../../../../image/pin.ts'
import { objectAt } from '../../../../json/fields.ts'
import { toListedName } from '../../../webhook/verified-list/filter/apply.ts'
import type { ImageList } from '../../../webhook/verified-list/lists.ts'
import { listEntryReferences } from '../entry-pod.ts'
import type { Prediction } from './predict.ts'

/**
 * True if the config has admission pin this workload's template, and a tag that is still in it would
 * stop its Pods. The config makes no plan for the tags that an injector or an operator writes.
 */
export function isNotYetPinned(
  { workload, attempts }: Prediction,
  lists: readonly ImageList[],
  now: number,
): boolean {
  if (workload.pinsOnlyPods || workload.hasOwnedTemplate) return false
  return attempts.some(({ pod, stops }) => {
    if (pod.origin === undefined) return false
    const stopping = stops.flatMap(({ hook, policies }) =>
      hook.phase === 'mutate' ? policies : [],
    )
    const foreign = pod.foreign.map(({ image }) => withoutDigest(image))
    const spec = objectAt(pod.object, 'spec')
    return lists
      .filter(({ policies }) =>
        policies.some((each) => each.mutateDigest && stopping.includes(each)),
      )
      .flatMap((list) =>
        listEntryReferences(toListedName(list, workload.namespace, spec, now) ?? ''),
      )
      .some((image) => !image.includes('@') && !foreign.includes(image))
  })
}
