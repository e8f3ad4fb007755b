import { CONTAINER_LISTS } from '../../../../admission/workloads.ts'
import {
  fieldAt,
  listAt,
  objectAt,
  objectsAt,
  stringAt,
  stringsAt,
} from '../../../../json/fields.ts'
import { getOwn, isJsonEqual, type JsonObject } from '../../../../json.ts'
import { toTimestamp } from '../../generated.ts'
import { LATE_RESOURCES_SINCE, withPodResources } from '../defaults/pod.ts'
import { copyFields, editAt, type Preparation, withValue } from './edit.ts'
import { getQosClass } from './pod-spec.ts'

export const APP_ARMOR_PREFIX = 'container.apparmor.security.beta.kubernetes.io/'

const AFFINITIES = ['spec', 'affinity', ['podAffinity', 'podAntiAffinity']]

/** What has `matchLabelKeys`, and since which minor version they are merged into its selector. */
const KEYED_TERMS = [
  { since: 31, path: [...AFFINITIES, 'requiredDuringSchedulingIgnoredDuringExecution'] },
  {
    since: 31,
    path: [...AFFINITIES, 'preferredDuringSchedulingIgnoredDuringExecution', 'podAffinityTerm'],
  },
  { since: 34, path: ['spec', 'topologySpreadConstraints'] },
]

export const createPod: Preparation = (written, _, context) => {
  const pod = context.cluster.minor >= LATE_RESOURCES_SINCE ? withPodResources(written) : written
  const spec = objectAt(pod, 'spec')
  const status: JsonObject = { phase: 'Pending', qosClass: getQosClass(spec) }
  if (spec.schedulingGates) status.conditions = [gatedCondition(context.now())]
  const labels = objectAt(pod, 'metadata', 'labels')
  const merged = KEYED_TERMS.filter(({ since }) => since <= context.cluster.minor).reduce(
    (result, { path }) => editAt(result, path, (term) => withLabelKeys(term, labels)),
    pod,
  )
  return { ...withAppArmorFields(merged), status }
}

function gatedCondition(now: number): JsonObject {
  return {
    type: 'PodScheduled',
    status: 'False',
    lastProbeTime: null,
    lastTransitionTime: toTimestamp(now),
    reason: 'SchedulingGated',
    message: 'Scheduling is blocked due to non-empty scheduling gates',
  }
}

function withLabelKeys(term: JsonObject, labels: JsonObject): JsonObject {
  const requirements = (list: string, operator: string) =>
    stringsAt(term, list).flatMap((key) => {
      const value = getOwn(labels, key)
      return value === undefined ? [] : [{ key, operator, values: [value] }]
    })
  const added = [
    ...requirements('matchLabelKeys', 'In'),
    ...requirements('mismatchLabelKeys', 'NotIn'),
  ]
  if (!term.labelSelector || added.length === 0) return term
  const written = listAt(term, 'labelSelector', 'matchExpressions')
  return withValue(term, 'labelSelector.matchExpressions', [...written, ...added])
}

/** The `appArmorProfile` that a value of the deprecated annotation stands for. */
export function toAppArmorProfile(annotation: string): JsonObject | undefined {
  if (annotation === 'unconfined') return { type: 'Unconfined' }
  if (annotation === 'runtime/default') return { type: 'RuntimeDefault' }
  const name = /^localhost\/(.+)$/s.exec(annotation)?.[1]
  return name && name === name.trim() ? { type: 'Localhost', localhostProfile: name } : undefined
}

function withAppArmorFields(pod: JsonObject): JsonObject {
  const annotations = fieldAt(pod, 'metadata', 'annotations')
  if (!annotations || stringAt(pod, 'spec', 'os', 'name') === 'windows') return pod
  const inherited = objectAt(pod, 'spec', 'securityContext', 'appArmorProfile')
  return editAt(pod, ['spec', CONTAINER_LISTS], (container) => {
    if (fieldAt(container, 'securityContext', 'appArmorProfile')) return container
    const profile = toAppArmorProfile(
      stringAt(annotations, APP_ARMOR_PREFIX + stringAt(container, 'name')),
    )
    if (profile === undefined || isJsonEqual(profile, inherited)) return container
    return withValue(container, 'securityContext.appArmorProfile', profile)
  })
}

/** The stored spec with the resources of the new one. Other containers are left for validation to refuse. */
export function resizedSpec(spec: JsonObject, old: JsonObject): JsonObject {
  let result = old
  for (const list of ['containers', 'initContainers']) {
    const [now, before] = [objectsAt(spec, list), objectsAt(old, list)]
    if (now.length !== before.length) return spec
    const resized = now.map((container, index) => {
      const stored = before[index] ?? {}
      return stored.name === container.name
        ? copyFields(container, stored, 'resources', 'resizePolicy')
        : container
    })
    if (resized.length > 0) result = { ...result, [list]: resized }
  }
  return result
}
