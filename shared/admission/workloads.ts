import type { AdmissionRequest } from './types.ts'

/** A built-in kind that is a Pod or holds the template of one. All are namespaced, in version `v1`. */
export interface PodKind {
  group: string
  kind: string
  resource: string
  /** Where its objects have the `metadata` and `spec` of a Pod. */
  template: readonly string[]
}

export const TEMPLATE_PATH = ['spec', 'template']
export const CRON_JOB_TEMPLATE_PATH = ['spec', 'jobTemplate', ...TEMPLATE_PATH]

function podKind(group: string, kind: string, template = TEMPLATE_PATH): PodKind {
  return { group, kind, resource: `${kind.toLowerCase()}s`, template }
}

/** Generated rules and messages list them in this order. */
export const POD_KINDS: readonly PodKind[] = [
  podKind('', 'Pod', []),
  podKind('', 'PodTemplate', ['template']),
  podKind('', 'ReplicationController'),
  podKind('apps', 'DaemonSet'),
  podKind('apps', 'Deployment'),
  podKind('apps', 'ReplicaSet'),
  podKind('apps', 'StatefulSet'),
  podKind('batch', 'CronJob', CRON_JOB_TEMPLATE_PATH),
  podKind('batch', 'Job'),
]

/** Pods and the kinds that make them. Nothing runs a PodTemplate. */
export const WORKLOADS = POD_KINDS.filter(({ kind }) => kind !== 'PodTemplate')

/** The kinds whose controllers create Pods from a template. */
export const CONTROLLERS = WORKLOADS.filter(({ kind }) => kind !== 'Pod')

/** The distinct paths at which these kinds have a Pod template. */
export const TEMPLATE_PATHS = [...new Set(POD_KINDS.map(({ template }) => template))].filter(
  (path) => path.length > 0,
)

/** The lists of a Pod spec that hold containers. They also name the built-in image extractors. */
export const CONTAINER_LISTS = ['containers', 'initContainers', 'ephemeralContainers'] as const

/** The list in the CEL variable `images` that has the images of a Pod's volumes. */
export const VOLUME_LIST = 'imageVolumes'

export function toApiVersion(group: string): string {
  return group === '' ? 'v1' : `${group}/v1`
}

export function findPodKind(group: string, resource: string): PodKind | undefined {
  return POD_KINDS.find((each) => each.group === group && each.resource === resource)
}

export function isPod({ kind }: AdmissionRequest): boolean {
  return kind.group === '' && kind.kind === 'Pod'
}
