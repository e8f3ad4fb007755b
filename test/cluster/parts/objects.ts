export const SEAL = 'countersign.dev/seal'
export const OUTCOMES = 'kyverno.io/image-verification-outcomes'

export interface Container {
  name: string
  image: string
}

/** The fields of Pods and of what makes them that scenarios read. */
export interface Spec {
  containers?: Container[]
  initContainers?: Container[]
  ephemeralContainers?: Container[]
  template?: { metadata?: object; spec: Spec }
  jobTemplate?: { spec: Spec }
  [field: string]: unknown
}

export interface Metadata {
  name?: string
  generateName?: string
  namespace?: string
  uid?: string
  generation?: number
  resourceVersion?: string
  labels?: Record<string, string>
  annotations?: Record<string, string>
  finalizers?: string[]
  deletionTimestamp?: string
  ownerReferences?: object[]
}

export interface KubeObject {
  apiVersion: string
  kind: string
  metadata: Metadata
  spec: Spec
  status?: Record<string, unknown>
  /** Of an Event. */
  message?: string
}

export const API_VERSIONS = {
  Pod: 'v1',
  Event: 'v1',
  ReplicationController: 'v1',
  Deployment: 'apps/v1',
  ReplicaSet: 'apps/v1',
  StatefulSet: 'apps/v1',
  DaemonSet: 'apps/v1',
  Job: 'batch/v1',
  CronJob: 'batch/v1',
} as const

export type Kind = keyof typeof API_VERSIONS
export type Workload = Exclude<Kind, 'Event'>

/** The smallest object of a kind that runs an image in a container `app`. It is called `web` unless `metadata` says otherwise. */
export function workload(
  kind: Workload,
  image: string,
  metadata: Metadata = {},
  spec: Spec = {},
): KubeObject {
  const labels = { app: metadata.name ?? 'web' }
  const containers = [{ name: 'app', image }]
  const template = { metadata: { labels }, spec: { containers } }
  const set = { selector: { matchLabels: labels }, template }
  const job = { template: { spec: { containers, restartPolicy: 'Never' } } }
  const specs: Record<Workload, Spec> = {
    Pod: { containers },
    ReplicationController: { selector: labels, template },
    Deployment: set,
    ReplicaSet: set,
    StatefulSet: set,
    DaemonSet: set,
    Job: job,
    CronJob: { schedule: '@yearly', jobTemplate: { spec: job } },
  }
  return {
    apiVersion: API_VERSIONS[kind],
    kind,
    metadata: { ...(metadata.generateName === undefined && { name: 'web' }), ...metadata },
    spec: { ...specs[kind], ...spec },
  }
}

export function pod(image: string, metadata: Metadata = {}, spec: Spec = {}): KubeObject {
  return workload('Pod', image, metadata, spec)
}

/** Images of the containers, init containers and ephemeral containers of a Pod or of a template, in this order. */
export function imagesOf({ spec }: { spec: Spec }): string[] {
  const inner = spec.jobTemplate ?? spec.template
  if (inner !== undefined) return imagesOf(inner)
  const { containers = [], initContainers = [], ephemeralContainers = [] } = spec
  return [...containers, ...initContainers, ...ephemeralContainers].map(({ image }) => image)
}

/** The status of each policy in the record that an object carries. */
export function outcomesOf({ metadata }: KubeObject): Record<string, string> {
  const record: Record<string, { status: string }> = JSON.parse(
    metadata.annotations?.[OUTCOMES] ?? '{}',
  )
  return Object.fromEntries(Object.entries(record).map(([name, { status }]) => [name, status]))
}

/** Metadata of what this object controls. */
export function ownedBy({ apiVersion, kind, metadata: { name, uid } }: KubeObject): Metadata {
  return { ownerReferences: [{ apiVersion, kind, name, uid, controller: true }] }
}
