import { CONTAINER_LISTS } from '../../../../admission/workloads.ts'
import { objectAt, objectsAt, stringAt, withFields } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { resourceText } from '../../status.ts'
import { getNewestMinor } from '../../versions.ts'
import { type EditStep, editAt, type Preparation, withValue } from './edit.ts'
import { TEMPLATE_BY_RESOURCE } from './pod-spec.ts'

type Drop = (object: JsonObject) => JsonObject

/**
 * A feature gate, the minor version that enables it by default, and the fields that are dropped
 * while it is off. Versions before `from` reject the field instead.
 */
type Gate = readonly [name: string, since: number, drop: Drop, from?: number]

/** Off by default up to `NEWEST_MINOR`. */
const NOT_YET = Number.POSITIVE_INFINITY

function without(name: string, ...path: EditStep[]): Drop {
  const drop: Drop = (holder) =>
    name in holder ? withFields(holder, { [name]: undefined }) : holder
  return (object) => editAt(object, path, drop)
}

const POD_SPEC_GATES: readonly Gate[] = [
  ['InPlacePodVerticalScaling', 33, without('resizePolicy', CONTAINER_LISTS)],
  ['ProcMountType', 33, withDefaultProcMounts],
  ['SELinuxChangePolicy', 33, without('seLinuxChangePolicy', 'securityContext')],
  ['SupplementalGroupsPolicy', 33, without('supplementalGroupsPolicy', 'securityContext')],
  ['UserNamespacesSupport', 33, without('hostUsers')],
  ['DynamicResourceAllocation', 34, without('resourceClaims')],
  ['DynamicResourceAllocation', 34, without('claims', CONTAINER_LISTS, 'resources')],
  ['PodLevelResources', 34, without('resources')],
  ['ContainerRestartRules', 35, without('restartPolicyRules', CONTAINER_LISTS)],
  ['ContainerRestartRules', 35, withoutRestartPolicies, 34],
  ['EnvFiles', 35, without('fileKeyRef', CONTAINER_LISTS, 'env', 'valueFrom')],
  ['HostnameOverride', 35, without('hostnameOverride')],
  ['ImageVolume', 35, withoutImageVolumes],
  [
    'ClusterTrustBundleProjection',
    37,
    without('clusterTrustBundle', 'volumes', 'projected', 'sources'),
  ],
  ['ContainerStopSignals', NOT_YET, (spec) => editAt(spec, [CONTAINER_LISTS], withoutStopSignal)],
  ['PodCertificateRequest', 37, without('podCertificate', 'volumes', 'projected', 'sources')],
]

const OBJECT_GATES: Readonly<Record<string, readonly Gate[]>> = {
  persistentvolumeclaims: [['CrossNamespaceVolumeDataSource', NOT_YET, withoutForeignSource]],
  'csidrivers.storage.k8s.io': [
    ['MutableCSINodeAllocatableCount', 35, without('nodeAllocatableUpdatePeriodSeconds', 'spec')],
  ],
  'leases.coordination.k8s.io': [
    ['CoordinatedLeaderElection', NOT_YET, without('strategy', 'spec')],
    ['CoordinatedLeaderElection', NOT_YET, without('preferredHolder', 'spec')],
  ],
  'horizontalpodautoscalers.autoscaling': [
    [
      'HPAConfigurableTolerance',
      35,
      without('tolerance', 'spec', 'behavior', ['scaleUp', 'scaleDown']),
    ],
  ],
  'statefulsets.apps': [
    [
      'MaxUnavailableStatefulSet',
      37,
      without('maxUnavailable', 'spec', 'updateStrategy', 'rollingUpdate'),
    ],
  ],
}

/**
 * Drops the fields of features that are off by default, unless the stored object uses them. Without
 * a stated version, what any supported version keeps is kept, so that it is checked.
 */
export const dropDisabledFields: Preparation = (object, { resource, oldObject }, context) => {
  const { minor } = context.cluster
  const dropAll = (gates: readonly Gate[], written: JsonObject, old: JsonObject | null) => {
    let result = written
    for (const [name, since, drop, from = 0] of gates) {
      const dropped = minor >= from && minor < since ? drop(result) : result
      if (dropped === result || (old && drop(old) !== old)) continue
      if (since <= getNewestMinor(context.cluster)) {
        context.assume(
          `the feature gate ${name} is on, as from Kubernetes 1.${since}, so its fields are kept`,
        )
        continue
      }
      context.assume(`the feature gate ${name} is off, so its fields are dropped`)
      result = dropped
    }
    return result
  }
  const key = resourceText(resource.gvr)
  const template = TEMPLATE_BY_RESOURCE[key]
  const result = dropAll(OBJECT_GATES[key] ?? [], object, oldObject)
  if (template === undefined) return result
  const path = [...template, 'spec']
  const oldSpec = oldObject && objectAt(oldObject, ...path)
  return editAt(result, path, (spec) => dropAll(POD_SPEC_GATES, spec, oldSpec))
}

function withoutRestartPolicies(spec: JsonObject): JsonObject {
  const result = without('restartPolicy', ['containers', 'ephemeralContainers'])(spec)
  return editAt(result, ['initContainers'], (container) =>
    container.restartPolicy === 'Always' ? container : without('restartPolicy')(container),
  )
}

function withoutForeignSource(claim: JsonObject): JsonObject {
  return stringAt(claim, 'spec', 'dataSourceRef', 'namespace')
    ? without('dataSourceRef', 'spec')(claim)
    : claim
}

function withDefaultProcMounts(spec: JsonObject): JsonObject {
  return editAt(spec, [CONTAINER_LISTS, 'securityContext'], (security) =>
    withValue(security, 'procMount', security.procMount && 'Default'),
  )
}

function withoutStopSignal(container: JsonObject): JsonObject {
  const result = without('stopSignal', 'lifecycle')(container)
  const isEmptied = result !== container && Object.keys(result.lifecycle ?? {}).length === 0
  return isEmptied ? without('lifecycle')(result) : result
}

function withoutImageVolumes(spec: JsonObject): JsonObject {
  const names = new Set(
    objectsAt(spec, 'volumes')
      .filter(({ image }) => image)
      .map(({ name }) => name),
  )
  if (names.size === 0) return spec
  const filtered = (holder: JsonObject, list: string) => {
    const kept = objectsAt(holder, list).filter(({ name }) => !names.has(name))
    return withFields(holder, { [list]: kept.length > 0 ? kept : undefined })
  }
  return editAt(filtered(spec, 'volumes'), [CONTAINER_LISTS], (each) =>
    filtered(each, 'volumeMounts'),
  )
}
