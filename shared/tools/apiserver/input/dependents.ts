import {
  fieldAt,
  getName,
  objectAt,
  objectsAt,
  stringAt,
  withFields,
  withMetadata,
} from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import type { ClusterState } from '../context.ts'
import { generatedName, toTimestamp } from '../generated.ts'
import { withLastApplied } from '../merge/last-applied.ts'
import { mergePatch } from '../merge/merge-patch.ts'
import type { ChainPorts } from '../types.ts'

export interface Dependent {
  object: JsonObject
  /** The path in the workload that it is made from. */
  template: string
}

/** What a controller needs to make an object. */
export type CreatorView = Pick<ChainPorts, 'random' | 'startedAt'> & {
  cluster: Pick<ClusterState, 'get' | 'list'>
}

const MAX_NAME_CHARS = 253

export function makeReplicaSet(owner: JsonObject, view: CreatorView): Dependent[] {
  const hash = madeUpHash(view)
  const labels = { 'pod-template-hash': hash }
  const { replicas = 1, minReadySeconds, selector, template } = objectAt(owner, 'spec')
  const metadata = {
    labels: objectAt(template, 'metadata', 'labels'),
    annotations: objectAt(withLastApplied(owner, undefined), 'metadata', 'annotations'),
  }
  const spec = withFields({}, { replicas, minReadySeconds, selector, template })
  const annotations = {
    'deployment.kubernetes.io/desired-replicas': `${replicas}`,
    'deployment.kubernetes.io/revision': '1',
  }
  const object = mergePatch(ownedBy(owner, { metadata, spec }), {
    apiVersion: 'apps/v1',
    kind: 'ReplicaSet',
    metadata: {
      name: `${getName(owner).slice(0, MAX_NAME_CHARS - hash.length - 1)}-${hash}`,
      labels,
      annotations,
    },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels } } },
  })
  return [{ object, template: '' }]
}

export function makeScheduledJob(owner: JsonObject, { startedAt }: CreatorView): Dependent[] {
  const minute = Math.floor(startedAt / 60_000)
  const annotations = {
    'batch.kubernetes.io/cronjob-scheduled-timestamp': toTimestamp(minute * 60_000),
  }
  const object = mergePatch(ownedBy(owner, objectAt(owner, 'spec', 'jobTemplate')), {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { name: `${getName(owner)}-${minute}`, annotations },
  })
  return [{ object, template: 'spec.jobTemplate' }]
}

export function makeReplicaPod(owner: JsonObject): Dependent[] {
  return [getPod(owner, {})]
}

const COMPLETION_INDEX = 'batch.kubernetes.io/job-completion-index'

export function makeJobPod(owner: JsonObject): Dependent[] {
  const finalizers = ['batch.kubernetes.io/job-tracking']
  if (stringAt(owner, 'spec', 'completionMode') !== 'Indexed')
    return [getPod(owner, { metadata: { finalizers } })]
  const index = { [COMPLETION_INDEX]: '0' }
  const hostname = `${getName(owner)}-0`
  const metadata = { generateName: `${hostname}-`, labels: index, annotations: index, finalizers }
  const indexed = (list: string) =>
    objectsAt(owner, 'spec', 'template', 'spec', list).map(withIndexVariable)
  const spec = {
    hostname,
    containers: indexed('containers'),
    initContainers: indexed('initContainers'),
  }
  return [getPod(owner, { metadata, spec })]
}

function withIndexVariable(container: JsonObject): JsonObject {
  const name = 'JOB_COMPLETION_INDEX'
  const env = objectsAt(container, 'env')
  if (env.some((variable) => variable.name === name)) return container
  const valueFrom = { fieldRef: { fieldPath: `metadata.labels['${COMPLETION_INDEX}']` } }
  return { ...container, env: [...env, { name, valueFrom }] }
}

/** The taints under `node.kubernetes.io/` that a daemon tolerates. */
const DAEMON_TAINTS = {
  'not-ready': 'NoExecute',
  unreachable: 'NoExecute',
  'disk-pressure': 'NoSchedule',
  'memory-pressure': 'NoSchedule',
  'pid-pressure': 'NoSchedule',
  unschedulable: 'NoSchedule',
}

export function makeDaemonPod(owner: JsonObject, view: CreatorView): Dependent[] {
  const spec = objectAt(owner, 'spec', 'template', 'spec')
  const taints = {
    ...DAEMON_TAINTS,
    ...(spec.hostNetwork === true && { 'network-unavailable': 'NoSchedule' }),
  }
  const added = Object.entries(taints).map(([name, effect]) => ({
    key: `node.kubernetes.io/${name}`,
    operator: 'Exists',
    effect,
  }))
  const own = objectsAt(spec, 'tolerations').filter(
    (each) => !added.some(({ key, effect }) => each.key === key && each.effect === effect),
  )
  const node = getName(view.cluster.list({ group: '', resource: 'nodes' })[0]) || 'node'
  const nodeSelectorTerms = [
    { matchFields: [{ key: 'metadata.name', operator: 'In', values: [node] }] },
  ]
  const nodeAffinity = { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } }
  const labels = { 'controller-revision-hash': madeUpHash(view), 'pod-template-generation': '1' }
  return [
    getPod(owner, {
      metadata: { labels },
      spec: { affinity: { nodeAffinity }, tolerations: [...own, ...added] },
    }),
  ]
}

/** The first Pod that does not exist yet, after those of its claims that do not. */
export function makeStatefulReplica(owner: JsonObject, view: CreatorView): Dependent[] {
  const exists = (resource: string, name: string) =>
    view.cluster.get({ group: '', resource }, stringAt(owner, 'metadata', 'namespace'), name)
  let ordinal = Number(fieldAt(owner, 'spec', 'ordinals', 'start') ?? 0)
  while (exists('pods', `${getName(owner)}-${ordinal}`)) ordinal++
  const name = `${getName(owner)}-${ordinal}`
  const claimed = objectsAt(owner, 'spec', 'volumeClaimTemplates').map(getName)
  const volumes = [
    ...claimed.map((each) => ({
      name: each,
      persistentVolumeClaim: { claimName: `${each}-${name}` },
    })),
    ...objectsAt(owner, 'spec', 'template', 'spec', 'volumes').filter(
      (volume) => !claimed.includes(stringAt(volume, 'name')),
    ),
  ]
  const labels = {
    'apps.kubernetes.io/pod-index': `${ordinal}`,
    'controller-revision-hash': `${getName(owner)}-${madeUpHash(view)}`,
    'statefulset.kubernetes.io/pod-name': name,
  }
  const subdomain = stringAt(owner, 'spec', 'serviceName') || null
  const spec = { hostname: name, subdomain, ...(volumes.length > 0 && { volumes }) }
  const claims = getClaims(owner, name).filter(
    ({ object }) => !exists('persistentvolumeclaims', getName(object)),
  )
  return [...claims, getPod(owner, { metadata: { name, labels }, spec })]
}

function getClaims(owner: JsonObject, pod: string): Dependent[] {
  const labels = objectAt(owner, 'spec', 'selector', 'matchLabels')
  const namespace = stringAt(owner, 'metadata', 'namespace')
  return objectsAt(owner, 'spec', 'volumeClaimTemplates').map((claim, index) => ({
    object: mergePatch(claim, {
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { name: `${getName(claim)}-${pod}`, namespace, labels },
    }),
    template: `spec.volumeClaimTemplates[${index}]`,
  }))
}

function getPod(owner: JsonObject, additions: JsonObject): Dependent {
  const pod = withMetadata(ownedBy(owner, objectAt(owner, 'spec', 'template')), {
    generateName: `${getName(owner)}-`,
  })
  return {
    object: mergePatch({ apiVersion: 'v1', kind: 'Pod', ...pod }, additions),
    template: 'spec.template',
  }
}

/** What a controller takes from a template. Its name and namespace are ignored. */
function ownedBy(owner: JsonObject, template: JsonObject): JsonObject {
  const { labels, annotations, finalizers } = objectAt(template, 'metadata')
  const { name, namespace, uid } = objectAt(owner, 'metadata')
  const { apiVersion, kind } = owner
  const reference = withFields(
    { controller: true, blockOwnerDeletion: true },
    { apiVersion, kind, name, uid },
  )
  return withMetadata(
    { spec: objectAt(template, 'spec') },
    { namespace, labels, annotations, finalizers, ownerReferences: [reference] },
  )
}

/**
 * Returns a fake template hash of realistic length. The real one depends on Go's struct printing.
 */
function madeUpHash(view: CreatorView): string {
  return generatedName(generatedName('', view), view)
}
