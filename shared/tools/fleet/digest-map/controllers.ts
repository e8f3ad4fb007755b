import { objectAt, withMetadata } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { groupsOf } from '../../grouped.ts'
import { listOwnerKeys, REVISION_LABEL } from '../../webhook/digest-map/format.ts'
import type { Maker, Template } from '../audit/templates/list.ts'
import type { ExpectedPod } from '../verified-list/expected-pod.ts'

/** Stands for the scheduled time in the name of a CronJob's next Job. */
const ANY_MINUTE = '30000000'

/**
 * Returns a template's Pod once for each controller that sends it, with that controller's reference
 * and revision label in place of made-up ones. A Deployment without a ReplicaSet for its template
 * has no such controller yet, so its Pod gets no key.
 */
export function withControllers(pod: ExpectedPod, { makers }: Template): ExpectedPod[] {
  const all = makers
    .filter(({ self }) => self.kind !== 'Deployment')
    .map((maker): ExpectedPod => {
      const change = (object: JsonObject) => withController(object, maker)
      const object = change(pod.object)
      const keys = listOwnerKeys(object)
      const isMadeUp = ['StatefulSet', 'DaemonSet'].includes(maker.self.kind) && !maker.revision
      return {
        ...pod,
        object,
        mutated: pod.mutated && change(pod.mutated),
        ...(pod.origin && { origin: { ...pod.origin, pod: change(pod.origin.pod) } }),
        ownerKey: isMadeUp ? keys.at(-1) : keys[0],
      }
    })
  return all.length === 0
    ? [pod]
    : groupsOf(all, ({ ownerKey }) => ownerKey).map(([first]) => first)
}

function withController(pod: JsonObject, { self, revision }: Maker): JsonObject {
  const { apiVersion, kind, name, uid = '' } = self
  const job = kind === 'CronJob' && { kind: 'Job', name: `${name}-${ANY_MINUTE}` }
  const flags = { controller: true, blockOwnerDeletion: true }
  const labels = objectAt(pod, 'metadata', 'labels')
  return withMetadata(pod, {
    ownerReferences: [{ apiVersion, kind, name, uid, ...job, ...flags }],
    ...(revision && { labels: { ...labels, [REVISION_LABEL]: revision } }),
  })
}
