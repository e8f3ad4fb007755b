import { objectsAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import type { AdmissionPlugin } from '../../context.ts'
import { withSpec, written } from './requests.ts'

const NOT_READY = 'node.kubernetes.io/not-ready'
const UNREACHABLE = 'node.kubernetes.io/unreachable'

/** Keeps Pods off a new Node until it reports that it is ready. */
export const TAINT_NODES_BY_CONDITION: AdmissionPlugin = {
  name: 'TaintNodesByCondition',
  mutate(request) {
    const node = written(request, 'nodes', 'CREATE')
    if (node === undefined) return undefined
    const taints = objectsAt(node, 'spec', 'taints')
    if (taints.some(({ key, effect }) => key === NOT_READY && effect === 'NoSchedule')) return node
    return withSpec(node, { taints: [...taints, { key: NOT_READY, effect: 'NoSchedule' }] })
  },
}

/** Lets a Pod stay on a failing Node for five minutes, unless it says otherwise. */
export const DEFAULT_TOLERATION_SECONDS: AdmissionPlugin = {
  name: 'DefaultTolerationSeconds',
  mutate(request) {
    const pod = written(request, 'pods', 'CREATE', 'UPDATE')
    return pod && withDefaultTolerations(pod)
  },
}

export function withDefaultTolerations(pod: JsonObject): JsonObject {
  const own = objectsAt(pod, 'spec', 'tolerations')
  const evicting = own.filter(({ effect }) => !effect || effect === 'NoExecute')
  const added = [NOT_READY, UNREACHABLE]
    .filter((taint) => !evicting.some(({ key }) => !key || key === taint))
    .map((key) => ({ key, operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 300 }))
  return added.length > 0 ? withSpec(pod, { tolerations: [...own, ...added] }) : pod
}
