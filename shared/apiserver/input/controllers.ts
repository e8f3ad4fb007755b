import type { JsonObject, JsonValue } from '../../json.ts'
import { fieldAt, stringAt } from '../fields.ts'
import { generatedUid } from '../generated.ts'
import { mergePatch } from '../merge/merge-patch.ts'
import type { InputObject } from '../source.ts'
import type { ChainRequest, Simulation } from '../types.ts'
import {
  type ControllerView,
  type Dependent,
  daemonPod,
  jobPod,
  replicaPod,
  replicaSet,
  scheduledJob,
  statefulReplica,
} from './dependents.ts'
import { servedAs } from './target.ts'
import { userNamed } from './user.ts'

interface Controller {
  /** Its ServiceAccount in kube-system. */
  account: string
  /** The controller creates nothing if the workload's spec has any of these values. */
  idleAt: JsonObject
  creates(owner: JsonObject, view: ControllerView): Dependent[]
}

const CONTROLLERS = new Map<string, Controller>([
  [
    'apps/v1 Deployment',
    { account: 'deployment-controller', idleAt: { paused: true }, creates: replicaSet },
  ],
  [
    'apps/v1 ReplicaSet',
    { account: 'replicaset-controller', idleAt: { replicas: 0 }, creates: replicaPod },
  ],
  [
    'v1 ReplicationController',
    { account: 'replication-controller', idleAt: { replicas: 0 }, creates: replicaPod },
  ],
  [
    'apps/v1 StatefulSet',
    { account: 'statefulset-controller', idleAt: { replicas: 0 }, creates: statefulReplica },
  ],
  ['apps/v1 DaemonSet', { account: 'daemon-set-controller', idleAt: {}, creates: daemonPod }],
  [
    'batch/v1 CronJob',
    { account: 'cronjob-controller', idleAt: { suspend: true }, creates: scheduledJob },
  ],
  [
    'batch/v1 Job',
    {
      account: 'job-controller',
      idleAt: { suspend: true, parallelism: 0, completions: 0 },
      creates: jobPod,
    },
  ],
])

/** `template` is the path in the workload that the request's object is made from. */
export interface ControllerRequest extends Dependent {
  request: ChainRequest
}

function controllerOf(owner: JsonObject): Controller | undefined {
  return CONTROLLERS.get(`${stringAt(owner, 'apiVersion')} ${stringAt(owner, 'kind')}`)
}

/** The field of a workload's spec, and its value, for which its controller creates nothing. */
export function idleSetting(owner: JsonObject): [field: string, value: JsonValue] | undefined {
  return Object.entries(controllerOf(owner)?.idleAt ?? {}).find(
    ([field, value]) => fieldAt(owner, 'spec', field) === value,
  )
}

/** What the controller of a stored workload requests next, for one replica. Empty for other objects. */
export function controllerRequests(
  { object: owner, locate }: InputObject,
  view: ControllerView,
): ControllerRequest[] {
  const controller = controllerOf(owner)
  if (controller === undefined || idleSetting(owner)) return []
  const { account, creates } = controller
  return creates(owner, view).map(({ object, template }) => ({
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

/** The workload that creates a Pod after an admitted scale-up. Undefined for any other request. */
export function scaledUp(
  { request, result }: Simulation,
  view: ControllerView,
): InputObject | undefined {
  const { subresource, dryRun, stored, namespace = '', locate } = request
  if (subresource !== 'scale' || dryRun || !stored || result.verdict === 'refused') return undefined
  const replicasOf = (scale: JsonObject | null) => Number(fieldAt(scale, 'spec', 'replicas') ?? 0)
  const replicas = replicasOf(result.object)
  if (replicas <= replicasOf(result.oldObject)) return undefined
  const scaled = (workload: JsonObject) => {
    const uid = stringAt(workload, 'metadata', 'uid') || generatedUid(view)
    return mergePatch(workload, { metadata: { namespace, uid }, spec: { replicas } })
  }
  // A Deployment, even a paused one, scales the ReplicaSet that it has.
  const isDeployment = stored.apiVersion === 'apps/v1' && stored.kind === 'Deployment'
  const [existing] = isDeployment ? replicaSet(scaled(stored), view) : []
  return { object: scaled(existing?.object ?? stored), locate }
}
