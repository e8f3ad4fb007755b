import { fieldAt, stringAt, withMetadata } from '../../../json/fields.ts'
import type { JsonObject, JsonValue } from '../../../json.ts'
import type { ClusterState } from '../context.ts'
import { generateUid } from '../generated.ts'
import { mergePatch } from '../merge/merge-patch.ts'
import type { InputObject } from '../source.ts'
import type { ChainPorts, ChainRequest, Simulation } from '../types.ts'
import {
  type CreatorView,
  type Dependent,
  makeDaemonPod,
  makeJobPod,
  makeReplicaPod,
  makeReplicaSet,
  makeScheduledJob,
  makeStatefulReplica,
} from './dependents.ts'
import { isSettled, type Rollout } from './rollout.ts'
import { servedAs } from './target.ts'
import { userNamed } from './user.ts'

export type ControllerView = Pick<ChainPorts, 'random' | 'startedAt'> & { cluster: ClusterState }

interface Controller {
  /** Its ServiceAccount in kube-system. */
  account: string
  /** The controller creates nothing if the workload's spec has any of these values. */
  idleAt: JsonObject
  creates(owner: JsonObject, view: CreatorView): Dependent[]
}

const CONTROLLERS = new Map<string, Controller>([
  [
    'apps/v1 Deployment',
    { account: 'deployment-controller', idleAt: { paused: true }, creates: makeReplicaSet },
  ],
  [
    'apps/v1 ReplicaSet',
    { account: 'replicaset-controller', idleAt: { replicas: 0 }, creates: makeReplicaPod },
  ],
  [
    'v1 ReplicationController',
    { account: 'replication-controller', idleAt: { replicas: 0 }, creates: makeReplicaPod },
  ],
  [
    'apps/v1 StatefulSet',
    { account: 'statefulset-controller', idleAt: { replicas: 0 }, creates: makeStatefulReplica },
  ],
  ['apps/v1 DaemonSet', { account: 'daemon-set-controller', idleAt: {}, creates: makeDaemonPod }],
  [
    'batch/v1 CronJob',
    { account: 'cronjob-controller', idleAt: { suspend: true }, creates: makeScheduledJob },
  ],
  [
    'batch/v1 Job',
    {
      account: 'job-controller',
      idleAt: { suspend: true, parallelism: 0, completions: 0 },
      creates: makeJobPod,
    },
  ],
])

/** `template` is the path in the workload that the request's object is made from. */
export interface ControllerRequest extends Dependent {
  request: ChainRequest
}

function getController(owner: JsonObject): Controller | undefined {
  return CONTROLLERS.get(`${stringAt(owner, 'apiVersion')} ${stringAt(owner, 'kind')}`)
}

export function isWorkload(object: JsonObject): boolean {
  return getController(object) !== undefined
}

/** What the controller of a workload creates for one replica, also if it is idle just now. */
export function listDependents(owner: JsonObject, view: CreatorView): JsonObject[] {
  return (getController(owner)?.creates(owner, view) ?? []).map(({ object }) => object)
}

/** The field of a workload's spec, and its value, for which its controller creates nothing. */
export function idleSetting(owner: JsonObject): [field: string, value: JsonValue] | undefined {
  return Object.entries(getController(owner)?.idleAt ?? {}).find(
    ([field, value]) => fieldAt(owner, 'spec', field) === value,
  )
}

/**
 * What the controller of a stored workload requests next, for one replica. Empty for other objects.
 * Without `rollout`, the workload is new.
 */
export function listControllerRequests(
  { object: owner, locate }: InputObject,
  view: ControllerView,
  rollout?: Rollout,
): ControllerRequest[] {
  const controller = getController(owner)
  if (controller === undefined || idleSetting(owner) || (rollout && isSettled(rollout))) return []
  const { account, creates } = controller
  const dependents = creates(owner, view).filter(
    ({ object }) => object.kind !== 'PersistentVolumeClaim' || rollout?.adds !== 0,
  )
  // A Deployment scales the ReplicaSet that it has.
  if (owner.kind === 'Deployment' && rollout?.isNewTemplate === false) {
    return dependents.flatMap(({ object }) => {
      const existing = withMetadata(object, { uid: generateUid(view) })
      return listControllerRequests({ object: existing, locate }, view)
    })
  }
  return dependents.map(({ object, template }) => ({
    object,
    template,
    request: {
      operation: 'CREATE',
      resource: servedAs(object, view.cluster.catalog).gvr,
      namespace: stringAt(owner, 'metadata', 'namespace'),
      user: userNamed(`system:serviceaccount:kube-system:${account}`),
      object,
      locate: locate && ((path, offset) => locate(`${template}.${path}`, offset)),
    },
  }))
}

/** A workload after and before an admitted scale-up. Undefined for any other request. */
export function scaledUp(
  { request, result }: Simulation,
  view: ControllerView,
): (InputObject & { old: JsonObject }) | undefined {
  const { subresource, dryRun, stored, namespace = '', locate } = request
  if (subresource !== 'scale' || dryRun || !stored || result.verdict === 'refused') return undefined
  const replicasOf = (scale: JsonObject | null) => Number(fieldAt(scale, 'spec', 'replicas') ?? 0)
  const [before, after] = [replicasOf(result.oldObject), replicasOf(result.object)]
  if (after <= before) return undefined
  const uid = stringAt(stored, 'metadata', 'uid') || generateUid(view)
  // A paused Deployment is scaled too.
  const scale = (replicas: number) =>
    mergePatch(stored, { metadata: { namespace, uid }, spec: { replicas, paused: null } })
  return { object: scale(after), old: scale(before), locate }
}
