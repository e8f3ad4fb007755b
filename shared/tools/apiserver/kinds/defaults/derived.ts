import {
  getName,
  listAt,
  objectAt,
  objectsAt,
  stringAt,
  withFields,
  withMetadata,
} from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { roundedToMilli } from '../../../../schema/go/quantity.ts'
import { withPodDefaults } from './pod.ts'
import { fillIn, type RewriteTable } from './rule.ts'

const MAX_INT32 = 2 ** 31 - 1
const ALL_PODS = { type: 'Percent', value: 100, periodSeconds: 15 }
const FOUR_PODS = { type: 'Pods', value: 4, periodSeconds: 15 }
const SCALE_UP = {
  stabilizationWindowSeconds: 0,
  selectPolicy: 'Max',
  policies: [FOUR_PODS, ALL_PODS],
}
const SCALE_DOWN = { selectPolicy: 'Max', policies: [ALL_PODS] }

/**
 * Defaults that depend on where a value stands, or that replace what is set. A Job's spec, for
 * example, gets none inside a CronJob.
 */
export const DERIVED_DEFAULTS: RewriteTable = {
  'core/v1.LimitRangeItem': withContainerLimits,
  'core/v1.Namespace': withNameLabel,
  'core/v1.PersistentVolume': (volume) =>
    fillIn(volume, 'spec', { persistentVolumeReclaimPolicy: 'Retain', volumeMode: 'Filesystem' }),
  'core/v1.Pod': withPodDefaults,
  'core/v1.ReplicationController': withTemplateLabels,
  'core/v1.ResourceList': (list) =>
    Object.fromEntries(
      Object.entries(list).map(([name, text]) => [name, roundedToMilli(`${text}`)]),
    ),
  'core/v1.Service': withIngressModes,
  'core/v1.ServicePort': (port) => withFields(port, { targetPort: port.targetPort || port.port }),
  'core/v1.ServiceSpec': withAffinityConfig,

  'apiextensions/v1.CustomResourceDefinition': withStoredVersion,
  'apiextensions/v1.CustomResourceDefinitionSpec': (spec) => {
    const kind = stringAt(spec, 'names', 'kind')
    return fillIn(spec, 'names', { singular: kind.toLowerCase(), listKind: kind && `${kind}List` })
  },
  'apps/v1.DaemonSetUpdateStrategy': whenRolling({ maxUnavailable: 1, maxSurge: 0 }),
  'apps/v1.DeploymentStrategy': whenRolling({ maxUnavailable: '25%', maxSurge: '25%' }),
  'apps/v1.StatefulSetUpdateStrategy': whenRolling({ partition: 0 }),
  'autoscaling/v2.HorizontalPodAutoscalerBehavior': (behavior) =>
    fillIn(fillIn(behavior, 'scaleUp', SCALE_UP), 'scaleDown', SCALE_DOWN),
  'batch/v1.Job': withJobDefaults,
}

export const DERIVED_SINCE_37: RewriteTable = {
  'apps/v1.StatefulSetUpdateStrategy': whenRolling({ partition: 0, maxUnavailable: 1 }),
}

export function withJobDefaults(job: JsonObject): JsonObject {
  return fillIn(withTemplateLabels(job), 'spec', jobDefaults(objectAt(job, 'spec')))
}

function jobDefaults(spec: JsonObject): JsonObject {
  return {
    parallelism: 1,
    ...(spec.parallelism === undefined && { completions: 1 }),
    completionMode: 'NonIndexed',
    backoffLimit: spec.backoffLimitPerIndex === undefined ? 6 : MAX_INT32,
    podReplacementPolicy: spec.podFailurePolicy ? 'Failed' : 'TerminatingOrFailed',
    manualSelector: false,
    suspend: false,
  }
}

function whenRolling(defaults: JsonObject): RewriteTable[string] {
  return (strategy) =>
    strategy.type === 'RollingUpdate' && strategy.rollingUpdate
      ? fillIn(strategy, 'rollingUpdate', defaults)
      : strategy
}

function withTemplateLabels(workload: JsonObject): JsonObject {
  const labels = objectAt(workload, 'spec', 'template', 'metadata', 'labels')
  return fillIn(workload, 'metadata', { labels })
}

function withNameLabel(namespace: JsonObject): JsonObject {
  const name = getName(namespace)
  const labels = {
    ...objectAt(namespace, 'metadata', 'labels'),
    'kubernetes.io/metadata.name': name,
  }
  return name === '' ? namespace : withMetadata(namespace, { labels })
}

function withAffinityConfig(spec: JsonObject): JsonObject {
  if (spec.sessionAffinity === 'None') return { ...spec, sessionAffinityConfig: null }
  if (spec.sessionAffinity !== 'ClientIP') return spec
  const config = objectAt(spec, 'sessionAffinityConfig')
  return { ...spec, sessionAffinityConfig: fillIn(config, 'clientIP', { timeoutSeconds: 10_800 }) }
}

function withIngressModes(service: JsonObject): JsonObject {
  if (stringAt(service, 'spec', 'type') !== 'LoadBalancer') return service
  const status = objectAt(service, 'status')
  const ingress = objectsAt(status, 'loadBalancer', 'ingress').map((point) =>
    point.ip ? { ipMode: 'VIP', ...point } : point,
  )
  return { ...service, status: { ...status, loadBalancer: { ingress } } }
}

function withContainerLimits(item: JsonObject): JsonObject {
  if (item.type !== 'Container') return item
  const limited = fillIn(item, 'default', objectAt(item, 'max'))
  return fillIn(limited, 'defaultRequest', {
    ...objectAt(item, 'min'),
    ...objectAt(limited, 'default'),
  })
}

function withStoredVersion(definition: JsonObject): JsonObject {
  const status = objectAt(definition, 'status')
  const stored = objectsAt(definition, 'spec', 'versions').find((version) => version.storage)
  if (stored === undefined || listAt(status, 'storedVersions').length > 0) return definition
  return { ...definition, status: { ...status, storedVersions: [stringAt(stored, 'name')] } }
}
