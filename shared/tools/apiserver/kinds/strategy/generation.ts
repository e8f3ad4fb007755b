import { fieldAt, withMetadata } from '../../../../json/fields.ts'
import { isJsonEqual, type JsonObject } from '../../../../json.ts'
import { resourceText } from '../../status.ts'
import { describeDifferences } from './differences.ts'
import { type Preparation, valueAt } from './edit.ts'

const SPEC = ['spec']

/** The built-in resources and whole groups that have a generation, and whose changes it counts. */
const COUNTED: Readonly<Record<string, readonly string[]>> = {
  pods: SPEC,
  podtemplates: ['template'],
  replicationcontrollers: SPEC,
  'admissionregistration.k8s.io': ['spec', 'webhooks'],
  'apiextensions.k8s.io': SPEC,
  batch: SPEC,
  'csidrivers.storage.k8s.io': SPEC,
  'daemonsets.apps': SPEC,
  // A Deployment hands its annotations on to its ReplicaSets.
  'deployments.apps': ['spec', 'metadata.annotations'],
  'deviceclasses.resource.k8s.io': SPEC,
  'endpointslices.discovery.k8s.io': ['addressType', 'endpoints', 'ports', 'metadata.labels'],
  'flowcontrol.apiserver.k8s.io': SPEC,
  'horizontalpodautoscalers.autoscaling': SPEC,
  'ingressclasses.networking.k8s.io': SPEC,
  'ingresses.networking.k8s.io': SPEC,
  'networkpolicies.networking.k8s.io': SPEC,
  'poddisruptionbudgets.policy': SPEC,
  'priorityclasses.scheduling.k8s.io': [],
  'replicasets.apps': SPEC,
  'resourceslices.resource.k8s.io': SPEC,
  'statefulsets.apps': SPEC,
}

/** Those that got their generation later, with the first minor version that counts it. */
const COUNTED_SINCE: Readonly<Record<string, number>> = {
  pods: 33,
  'horizontalpodautoscalers.autoscaling': 37,
}

/**
 * Sets or increments `metadata.generation`. For a custom resource, any change outside the metadata
 * increments it.
 */
export const withGeneration: Preparation = (object, { resource, oldObject }, { cluster }) => {
  const key = resourceText(resource.gvr)
  const paths = COUNTED[key] ?? COUNTED[resource.gvr.group]
  if (!(paths || resource.kind.custom) || cluster.minor < (COUNTED_SINCE[key] ?? 0)) return object
  if (oldObject === null) {
    return key === 'csidrivers.storage.k8s.io' ? object : withMetadata(object, { generation: 1 })
  }
  const counted = (each: JsonObject) =>
    paths?.map((path) => valueAt(each, path) ?? null) ?? { ...each, metadata: null }
  const [now, before] = [counted(object), counted(oldObject)]
  if (paths ? !describeDifferences(before, now) : isJsonEqual(before, now)) return object
  return withMetadata(object, {
    generation: Number(fieldAt(oldObject, 'metadata', 'generation') ?? 0) + 1,
  })
}
