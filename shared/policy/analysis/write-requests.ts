import { ANY, type FieldRead, startsWith } from '../field-reads.ts'

/** A resource as a rule names it. Either part may be `*`. */
export interface GroupResource {
  group: string
  resource: string
}

/** A kind of request that changes fields of a stored object. */
export interface WriteRequest {
  /** Empty for an update of the object itself. */
  subresource: string
  /** Defaults to UPDATE. */
  operation?: 'CREATE'
  /** A resource that does the same as the subresource. */
  alias?: string
  /** Who sends such requests, for messages. */
  sender: string
  /** The subresource of a policy that this request goes past. Defaults to the object itself. */
  bypasses?: string
  /** The built-in resources that have this request. */
  parents?: readonly GroupResource[]
  /** True for any other resource that may have it. */
  mayHave?: (parent: GroupResource) => boolean
  /** The field that the request changes and the read depends on. Paths start inside the object. */
  findChanged: (read: FieldRead, parent: GroupResource) => readonly string[] | undefined
  /** Set if Kubernetes sends the request all the time, so that only changes should be evaluated. */
  isFrequent?: true
  /** Set if the request's object is of another kind than the one that the policy is written for. */
  otherKind?: {
    kind: string
    /** Where that kind has the field. */
    path: readonly string[]
    /** The CEL that selects it. */
    selection: string
  }
  /** A match condition without which a policy for the request would stop the cluster. */
  condition?: string
}

const PODS = [{ group: '', resource: 'pods' }]
const REPLICAS = ['spec', 'replicas']
const SCALED = [
  { group: '', resource: 'replicationcontrollers' },
  ...['deployments', 'replicasets', 'statefulsets'].map((resource) => ({
    group: 'apps',
    resource,
  })),
]

/** Parses paths such as `spec.containers.*.image`, with spaces between them. */
function parsePaths(text: string, prefix = ''): string[][] {
  return text.split(' ').map((path) => `${prefix}${path}`.split('.'))
}

const SCHEDULING = 'affinity.nodeAffinity nodeSelector schedulingGates tolerations'
const SELECTOR = { group: 'apps', fixed: parsePaths('spec.selector') }
const ROLE_REF = { group: 'rbac.authorization.k8s.io', fixed: parsePaths('roleRef') }

/** What an update cannot change in built-in resources, or `only` what it can change in their spec. */
const UPDATES = new Map<string, { group: string; fixed?: string[][]; only?: string[][] }>(
  Object.entries({
    pods: {
      group: '',
      only: parsePaths(
        `containers.*.image initContainers.*.image activeDeadlineSeconds ${SCHEDULING}`,
        'spec.',
      ),
    },
    persistentvolumeclaims: {
      group: '',
      only: parsePaths('resources storageClassName volumeAttributesClassName volumeName', 'spec.'),
    },
    namespaces: { group: '', only: [] },
    secrets: { group: '', fixed: parsePaths('type') },
    daemonsets: SELECTOR,
    deployments: SELECTOR,
    replicasets: SELECTOR,
    statefulsets: {
      group: 'apps',
      fixed: parsePaths('podManagementPolicy selector serviceName volumeClaimTemplates', 'spec.'),
    },
    jobs: {
      group: 'batch',
      only: [
        ...parsePaths('activeDeadlineSeconds backoffLimit completions maxFailedIndexes', 'spec.'),
        ...parsePaths('parallelism podReplacementPolicy suspend ttlSecondsAfterFinished', 'spec.'),
        ...parsePaths('spec.manualSelector spec.template.metadata'),
        ...parsePaths(SCHEDULING, 'spec.template.spec.'),
      ],
    },
    clusterrolebindings: ROLE_REF,
    rolebindings: ROLE_REF,
    certificatesigningrequests: { group: 'certificates.k8s.io', only: [] },
    priorityclasses: { group: 'scheduling.k8s.io', fixed: parsePaths('preemptionPolicy value') },
    storageclasses: {
      group: 'storage.k8s.io',
      fixed: parsePaths('parameters provisioner reclaimPolicy volumeBindingMode'),
    },
  }),
)

const NEVER_UPDATED = [
  ...parsePaths('apiVersion kind status'),
  ...parsePaths('creationTimestamp generateName name namespace uid', 'metadata.'),
]

const RESIZED = ['containers', 'initContainers'].flatMap((list) =>
  parsePaths('resources resizePolicy', `spec.${list}.*.`),
)

/** Every request that changes fields of a stored object, but `kubectl debug`, which the loader covers. */
export const WRITE_REQUESTS: readonly WriteRequest[] = [
  { subresource: '', sender: 'kubectl edit', mayHave: () => true, findChanged: findUpdated },
  {
    subresource: 'resize',
    sender: 'a resize',
    parents: PODS,
    findChanged: (read) => (mayBeResized(read) ? findAffected(read, RESIZED) : undefined),
  },
  {
    subresource: 'scale',
    sender: 'kubectl scale',
    parents: SCALED,
    mayHave: isCustom,
    findChanged: findReplicas,
    // A Scale leaves out a 0.
    otherKind: { kind: 'Scale', path: REPLICAS, selection: 'spec.?replicas.orValue(0)' },
  },
  {
    subresource: '',
    sender: 'kubectl edit',
    bypasses: 'scale',
    parents: SCALED,
    mayHave: isCustom,
    findChanged: findReplicas,
  },
  {
    subresource: 'binding',
    operation: 'CREATE',
    alias: 'bindings',
    sender: 'a binding',
    parents: PODS,
    findChanged: findInside('spec.nodeName'),
    otherKind: { kind: 'Binding', path: ['target', 'name'], selection: 'target.name' },
    condition: "request.userInfo.username != 'system:kube-scheduler'",
  },
  {
    subresource: 'status',
    sender: 'a controller',
    mayHave: () => true,
    findChanged: findInside('status'),
    isFrequent: true,
  },
  {
    subresource: 'approval',
    sender: 'kubectl certificate approve',
    parents: [{ group: 'certificates.k8s.io', resource: 'certificatesigningrequests' }],
    findChanged: findInside('status.conditions'),
    isFrequent: true,
  },
  {
    subresource: 'finalize',
    sender: 'a controller',
    parents: [{ group: '', resource: 'namespaces' }],
    findChanged: findInside('spec.finalizers'),
    isFrequent: true,
  },
]

/** False for a pair such as `apps` and `pods`, which a rule for several groups also stands for. */
export function mayExist(parent: GroupResource): boolean {
  const known = UPDATES.get(parent.resource)?.group
  return known === undefined || known === parent.group || parent.group === '*' || isCustom(parent)
}

function isCustom({ group }: GroupResource): boolean {
  return group.includes('.') && !group.endsWith('.k8s.io')
}

function findUpdated(read: FieldRead, parent: GroupResource): readonly string[] | undefined {
  const { fixed = [], only } = (isCustom(parent) ? undefined : UPDATES.get(parent.resource)) ?? {}
  const { path } = read
  const isFixed = (field: string[]) => field.every((step, at) => step === path[at])
  if ([...NEVER_UPDATED, ...fixed].some(isFixed)) return undefined
  if (path.length < 2 && read.use !== 'value' && ['metadata', undefined].includes(path[0]))
    return undefined
  return only === undefined || path[0] !== 'spec' || findAffected(read, only) ? path : undefined
}

/** The first field that the read is at or below, or that is part of a value which is read whole. */
function findAffected({ path, use }: FieldRead, fields: readonly string[][]) {
  return fields.find(
    (field) => startsWith(path, field) || (use === 'value' && startsWith(field, path)),
  )
}

function findReplicas(read: FieldRead): readonly string[] | undefined {
  // The API server gives `replicas` a default, so it is always there.
  return read.use === 'value' ? findAffected(read, [REPLICAS]) : undefined
}

/** A resize changes only CPU and memory, and removes neither. */
function mayBeResized({ path, use }: FieldRead): boolean {
  const [, , , field, list, name = ANY] = path
  if (field !== 'resources') return true
  return use !== 'required' && list !== 'claims' && [ANY, 'cpu', 'memory'].includes(name)
}

/** For a field that Kubernetes writes itself. A policy that reads all of an object is not about it. */
function findInside(text: string): WriteRequest['findChanged'] {
  const field = text.split('.')
  return ({ path }) => (field.every((step, at) => step === path[at]) ? field : undefined)
}
