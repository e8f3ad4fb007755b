import { isControllerOwned } from '../../admission/owner.ts'
import type { AdmissionRequest, UserInfo } from '../../admission/types.ts'
import { podTemplateOf } from '../../image/extract.ts'
import { getOwn, isJsonObject, type JsonObject } from '../../json.ts'
import { exceptionsByCreator, mayTrustControllers } from '../../policy/controllers.ts'
import { matchConditions } from '../../policy/evaluate.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import { type RequestView, viewOf } from '../../policy/request-view.ts'
import { policyKey } from '../../policy/types.ts'
import type { Inquiry } from '../facts/inquiry.ts'
import { learnNamespace } from '../facts/namespace.ts'
import type { Isolate } from '../isolate.ts'
import type { EngineCall } from '../types.ts'

/**
 * For a controller-owned workload, drops the policies that will judge its Pods anyway. Denying the
 * workload would make its controller retry for ever, and a forged owner reference gains nothing
 * because the Pods are still judged.
 */
export async function withoutJudgedPods(
  policies: readonly PreparedPolicy[],
  view: RequestView,
  call: EngineCall,
  isolate: Isolate,
  inquiry: Inquiry,
): Promise<readonly PreparedPolicy[]> {
  const { request } = view
  if (policies.length === 0 || !isControllerOwned(request)) return policies
  const judged = await Promise.all(
    creatorsOf(request).map((creator) =>
      judgingPod(podOf(request, creator), view, call, isolate, inquiry),
    ),
  )
  return policies.filter(({ policy }) => !judged.every((keys) => keys.has(policyKey(policy))))
}

/** Keys of the policies that judge the creation of this Pod whoever creates it. */
async function judgingPod(
  pod: AdmissionRequest | undefined,
  before: RequestView,
  call: EngineCall,
  { select, options }: Isolate,
  inquiry: Inquiry,
): Promise<ReadonlySet<string>> {
  if (pod === undefined) return new Set()
  const view = viewOf(pod, before)
  const selected = await select(pod, call)
  await learnNamespace(selected, view, inquiry, 'match')
  const matching = selected.filter((each) => {
    if (mayTrustControllers(each.policy) || matchConditions(each, view).status !== 'matched')
      return false
    const names = exceptionsByCreator(each.policy)
      .map(({ name }) => name)
      .filter((name) => call.exceptions?.has(name) ?? true)
    return (each.exceptions?.about(view, options.now(), new Set(names)).status ?? 'none') === 'none'
  })
  return new Set(matching.map(({ policy }) => policyKey(policy)))
}

const SERVICE_ACCOUNTS = 'system:serviceaccounts'

/** Workload kind → service account of the controller that creates its Pods. */
const CREATORS: Readonly<Record<string, string>> = {
  CronJob: 'job-controller',
  DaemonSet: 'daemon-set-controller',
  Deployment: 'replicaset-controller',
  Job: 'job-controller',
  ReplicaSet: 'replicaset-controller',
  ReplicationController: 'replication-controller',
  StatefulSet: 'statefulset-controller',
}

/**
 * The users that may create a workload's Pods: its controller's service account, or the controller
 * manager itself. Match conditions may treat them differently.
 */
function creatorsOf({ kind }: AdmissionRequest): UserInfo[] {
  const account = Object.hasOwn(CREATORS, kind.kind) ? CREATORS[kind.kind] : 'controller'
  return [
    {
      username: `system:serviceaccount:kube-system:${account}`,
      groups: [SERVICE_ACCOUNTS, `${SERVICE_ACCOUNTS}:kube-system`, 'system:authenticated'],
    },
    { username: 'system:kube-controller-manager', groups: ['system:authenticated'] },
  ]
}

/** For kinds that create no Pods directly, the kind that owns their Pods. */
const OWNERS = new Map([
  ['Deployment', 'ReplicaSet'],
  ['CronJob', 'Job'],
])

const POD = { group: '', version: 'v1', kind: 'Pod' }
const PODS = { group: '', version: 'v1', resource: 'pods' }

/** The CREATE request for a Pod from the object's template; undefined without a template. */
function podOf(request: AdmissionRequest, userInfo: UserInfo): AdmissionRequest | undefined {
  const { uid, object, namespace, kind } = request
  const template = podTemplateOf(request)
  if (object === null || template === undefined) return undefined
  const metadata = getOwn(template, 'metadata')
  const name = nameOf(object)
  const owner = {
    apiVersion: getOwn(object, 'apiVersion') ?? '',
    kind: OWNERS.get(kind.kind) ?? kind.kind,
    name,
    uid: '',
  }
  return {
    uid,
    kind: POD,
    resource: PODS,
    requestKind: POD,
    requestResource: PODS,
    ...(namespace !== undefined && { namespace }),
    operation: 'CREATE',
    userInfo,
    object: {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: {
        ...(isJsonObject(metadata) ? metadata : {}),
        ...(namespace !== undefined && { namespace }),
        generateName: `${name}-`,
        ownerReferences: [{ ...owner, controller: true, blockOwnerDeletion: true }],
      },
      spec: getOwn(template, 'spec') ?? null,
    },
    oldObject: null,
    options: null,
  }
}

function nameOf(object: JsonObject): string {
  const metadata = getOwn(object, 'metadata')
  const name = isJsonObject(metadata) ? getOwn(metadata, 'name') : undefined
  return typeof name === 'string' ? name : ''
}
