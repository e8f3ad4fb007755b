import { type KubeObject, type Metadata, type Spec, workload } from '../objects.ts'

export const TOOLS = ['helm3', 'helm4', 'terraform', 'gitops', 'kubectl'] as const

export type ToolName = (typeof TOOLS)[number]

/** The API group of the two custom kinds. */
export const GROUP = 'example.com'
export const OWN = 'shop'
export const VENDORS = 'vendors'

/** A workload as its team has written it. A step changes it, and lets its tool apply it. */
export interface Workload {
  readonly name: string
  /** The namespace is also the first part of the path of its image's repository. */
  readonly namespace: typeof OWN | typeof VENDORS
  /** A Rollout has a template and a custom controller. A Database has an operator and no template. */
  readonly kind:
    | 'Deployment'
    | 'StatefulSet'
    | 'DaemonSet'
    | 'Job'
    | 'CronJob'
    | 'Rollout'
    | 'Database'
  readonly tool: ToolName
  replicas: number
  /** The injector that adds a container to its Pods. */
  readonly injected?: 'mesh' | 'agent'
  /** Its first build is signed with the older key. */
  readonly isOldest?: true
  /** Its operator replaces each Pod whose image differs from what it asked for. */
  readonly comparesImages?: true
  image: string
  annotations?: Record<string, string>
  /** The template has this number in an annotation, so that raising it restarts the Pods. */
  restarts: number
}

type Row = [name: string, kind: Workload['kind'], tool: ToolName, more?: Partial<Workload>]

const MESH = { injected: 'mesh' } as const

const OWN_WORKLOADS: Row[] = [
  ['web', 'Deployment', 'helm4', { ...MESH, replicas: 2 }],
  ['admin', 'Deployment', 'helm3', MESH],
  ['billing', 'Deployment', 'terraform', MESH],
  ['ledger', 'Deployment', 'terraform'],
  ['seed', 'Job', 'terraform'],
  ['cart', 'Deployment', 'gitops', MESH],
  ['catalog', 'Deployment', 'gitops', MESH],
  ['search', 'StatefulSet', 'gitops', MESH],
  ['checkout', 'Rollout', 'gitops', MESH],
  ['payments', 'Rollout', 'gitops', MESH],
  ['report', 'CronJob', 'gitops', { injected: 'agent' }],
  ['cleanup', 'CronJob', 'gitops'],
  ['api', 'Deployment', 'kubectl', MESH],
  ['mailer', 'Deployment', 'kubectl'],
  ['backup', 'CronJob', 'kubectl'],
  // No step releases this one again.
  ['node-cache', 'DaemonSet', 'kubectl'],
  ['auth', 'Deployment', 'kubectl', { isOldest: true }],
  ['export', 'Deployment', 'kubectl', { isOldest: true }],
]

const VENDOR_WORKLOADS: Row[] = [
  ...[
    ...['mesh-control', 'agent-injector', 'rollout-controller', 'gitops', 'database-operator'],
    ...['ingress', 'certificates', 'autoscaler', 'dashboards'],
  ].map((name): Row => [name, 'Deployment', 'gitops']),
  ['metrics', 'StatefulSet', 'gitops'],
  ['alerts', 'StatefulSet', 'gitops'],
  ['logs', 'DaemonSet', 'gitops'],
  ['node-metrics', 'DaemonSet', 'gitops'],
  ['postgres', 'Database', 'gitops', { comparesImages: true }],
  ...['redis', 'kafka', 'queue', 'objects'].map((name): Row => [name, 'Database', 'gitops']),
]

/** All 36 workloads, each with the tag `1` of a repository of its own. */
export function listWorkloads(registry: string): Workload[] {
  const list = (namespace: Workload['namespace'], rows: Row[]) =>
    rows.map(([name, kind, tool, more]): Workload => {
      const image = `${registry}/${namespace}/${name}:1`
      return { name, namespace, kind, tool, image, replicas: 1, restarts: 0, ...more }
    })
  return [...list(OWN, OWN_WORKLOADS), ...list(VENDORS, VENDOR_WORKLOADS)]
}

/** Whether it always has Pods, which a Job and a CronJob do not. */
export function isLongRunning({ kind }: Workload): boolean {
  return kind !== 'Job' && kind !== 'CronJob'
}

/** Every Pod has the name of its workload in the label `app`. */
export function renderTemplate({ name, kind, image, injected, restarts }: Workload) {
  const metadata: Metadata = {
    labels: { app: name, ...(injected && { inject: injected }) },
    annotations: { [`${GROUP}/restart`]: String(restarts) },
  }
  const ends = (kind === 'Job' || kind === 'CronJob') && { restartPolicy: 'Never' }
  const containers = [{ name: 'app', image, imagePullPolicy: 'Always' }]
  const spec: Spec = { containers, ...ends }
  return { metadata, spec }
}

export function renderManifest(each: Workload): KubeObject {
  const { name, namespace, kind, image, replicas, annotations } = each
  const metadata = { name, namespace, ...(annotations && { annotations }) }
  const template = renderTemplate(each)
  switch (kind) {
    case 'Database':
      return { apiVersion: `${GROUP}/v1`, kind, metadata, spec: { image } }
    case 'Rollout':
      return { apiVersion: `${GROUP}/v1`, kind, metadata, spec: { replicas, template } }
    case 'CronJob': {
      // Only the story starts their Jobs, unless it runs at midnight before a leap day.
      const spec = { schedule: '0 0 29 2 *', jobTemplate: { spec: { template } } }
      return workload(kind, image, metadata, spec)
    }
    case 'Deployment':
    case 'StatefulSet':
      return workload(kind, image, metadata, { replicas, template })
    default:
      return workload(kind, image, metadata, { template })
  }
}

/** Where the API server has the objects of a kind, in one namespace or in all. */
export function locateKind(kind: string, namespace?: string): string {
  const groups: Record<string, string> = {
    Pod: 'api',
    Job: 'apis/batch',
    CronJob: 'apis/batch',
    Rollout: `apis/${GROUP}`,
    Database: `apis/${GROUP}`,
  }
  const scope = namespace === undefined ? '' : `/namespaces/${namespace}`
  return `/${groups[kind] ?? 'apis/apps'}/v1${scope}/${kind.toLowerCase()}s`
}

export function locate({ kind, namespace, name }: Workload): string {
  return `${locateKind(kind, namespace)}/${name}`
}
