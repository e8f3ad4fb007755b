import { POD_KINDS } from '#shared/admission/workloads.ts'
import type { ControlCheck, ControlTarget } from './control.ts'

/** The API server type-checks an expression against each matched kind, so this one needs `dyn`. */
function selectPod(root: string): string {
  return [
    `object.kind == 'Pod' ? dyn(${root})`,
    `object.kind == 'PodTemplate' ? dyn(${root}).template`,
    `object.kind == 'CronJob' ? dyn(${root}).spec.jobTemplate.spec.template`,
    `dyn(${root}).spec.template`,
  ].join(' : ')
}

function listContainers(spec: string): string {
  return `${spec}.containers + ${spec}.?initContainers.orValue([]) + ${spec}.?ephemeralContainers.orValue([])`
}

function listImages(root: string): string {
  return `(${listContainers(`dyn(${root}).spec`)}).map(c, c.image)`
}

/** A policy gets those that it reads. Each may read only those above it. */
export const POD_VARIABLES = {
  pod: selectPod('object'),
  spec: 'variables.pod.spec',
  containers: listContainers('variables.spec'),
  // Ephemeral containers cannot have resources.
  lastingContainers: 'variables.spec.containers + variables.spec.?initContainers.orValue([])',
  podAndContainers: '[variables.spec] + variables.containers',
  volumes: 'variables.spec.?volumes.orValue([])',
  volumeImages:
    'variables.volumes.filter(v, v.?image.?reference.hasValue()).map(v, v.image.reference)',
}

function listResources(group: string): string[] {
  return POD_KINDS.filter((each) => each.group === group).map(({ resource }) => resource)
}

/** Pods and all built-in kinds with a Pod template. As in PodSecurity, only a new image changes a Pod. */
export const PODS: ControlTarget = {
  resources: { '': listResources(''), apps: listResources('apps'), batch: listResources('batch') },
  isChanged: `(object.kind == 'Pod' ? ${listImages('object')} != ${listImages('oldObject')} : (${selectPod('object')}) != (${selectPod('oldObject')}))`,
}

/** Also checks a Pod when `kubectl debug` adds a container to it. */
export const PODS_AND_DEBUGGING: ControlTarget = {
  ...PODS,
  resources: {
    ...PODS.resources,
    '': listResources('').toSpliced(1, 0, 'pods/ephemeralcontainers'),
  },
}

/** Workloads that run until they are stopped. Their Pods may have sidecars that nobody here wrote. */
export const SERVERS: ControlTarget = {
  resources: { apps: ['daemonsets', 'deployments', 'statefulsets'] },
  isChanged: 'object.spec.template != oldObject.spec.template',
}

/** Exempts Windows Pods, in which the API server refuses the fields of Linux. */
export const LINUX_ONLY = {
  'pod-is-not-for-windows': `(${selectPod('object')}).spec.?os.?name.orValue('') != 'windows'`,
}

/** Requires a condition of every container `c`. */
export function requireOfContainers(
  condition: string,
  list = 'variables.containers',
): ControlCheck {
  return {
    expression: `${list}.all(c, ${condition})`,
    containers: `${list}.filter(c, !(${condition})).map(c, c.name)`,
  }
}

/** Requires a condition of `s`, which is the Pod's spec and then each container. */
export function requireOfPodAndContainers(condition: string): ControlCheck {
  return { expression: `variables.podAndContainers.all(s, ${condition})` }
}
