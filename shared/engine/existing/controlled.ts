import { isKept } from '../../admission/owner.ts'
import type { AdmissionRequest, UserInfo } from '../../admission/types.ts'
import { podTemplateOf } from '../../image/extract.ts'
import { getOwn, isJsonObject, type JsonObject } from '../../json.ts'
import { matchConditions } from '../../policy/evaluate.ts'
import { exceptionsByMaker, mayTrustControllers } from '../../policy/makers.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import { type RequestView, viewOf } from '../../policy/request-view.ts'
import { policyKey } from '../../policy/types.ts'
import type { Inquiry } from '../facts/inquiry.ts'
import { learnNamespace } from '../facts/namespace.ts'
import type { Isolate } from '../isolate.ts'
import type { EngineCall } from '../types.ts'

/**
 * The policies without those that judge the Pods of a kept object themselves. An owner that somebody made up therefore lets nothing run; and a
 * controller whose objects were refused would try again for ever.
 */
export async function withoutJudgedPods(
  policies: readonly PreparedPolicy[],
  subject: RequestView,
  call: EngineCall,
  isolate: Isolate,
  inquiry: Inquiry,
): Promise<readonly PreparedPolicy[]> {
  const { request } = subject
  if (policies.length === 0 || !isKept(request)) return policies
  const judged = await Promise.all(
    makersOf(request).map((maker) =>
      judgingPod(podOf(request, maker), subject, call, isolate, inquiry),
    ),
  )
  return policies.filter(({ policy }) => !judged.every((keys) => keys.has(policyKey(policy))))
}

/** Keys of the policies that judge the creation of this Pod, and make no allowance for who makes it. */
async function judgingPod(
  pod: AdmissionRequest | undefined,
  before: RequestView,
  call: EngineCall,
  { select, options }: Isolate,
  inquiry: Inquiry,
): Promise<ReadonlySet<string>> {
  if (pod === undefined) return new Set()
  const subject = viewOf(pod, before)
  const selected = await select(pod, call)
  await learnNamespace(selected, subject, inquiry, 'match')
  const matching = selected.filter((each) => {
    if (mayTrustControllers(each.policy) || matchConditions(each, subject).status !== 'matched')
      return false
    const names = exceptionsByMaker(each.policy)
      .map(({ name }) => name)
      .filter((name) => call.exceptions?.has(name) ?? true)
    return (
      (each.exceptions?.about(subject, options.now(), new Set(names)).status ?? 'none') === 'none'
    )
  })
  return new Set(matching.map(({ policy }) => policyKey(policy)))
}

const SERVICE_ACCOUNTS = 'system:serviceaccounts'

/** The accounts of the controllers that make Pods, by the kind that asks for them. */
const MAKERS: Readonly<Record<string, string>> = {
  CronJob: 'job-controller',
  DaemonSet: 'daemon-set-controller',
  Deployment: 'replicaset-controller',
  Job: 'job-controller',
  ReplicaSet: 'replicaset-controller',
  ReplicationController: 'replication-controller',
  StatefulSet: 'statefulset-controller',
}

/**
 * Who may make the Pods of an object: its controller under an account of its own, or all controllers of a cluster under one name. Conditions
 * of policies may tell them apart.
 */
function makersOf({ kind }: AdmissionRequest): UserInfo[] {
  const account = Object.hasOwn(MAKERS, kind.kind) ? MAKERS[kind.kind] : 'controller'
  return [
    {
      username: `system:serviceaccount:kube-system:${account}`,
      groups: [SERVICE_ACCOUNTS, `${SERVICE_ACCOUNTS}:kube-system`, 'system:authenticated'],
    },
    { username: 'system:kube-controller-manager', groups: ['system:authenticated'] },
  ]
}

/** What owns the Pods of kinds that make none themselves. */
const OWNERS = new Map([
  ['Deployment', 'ReplicaSet'],
  ['CronJob', 'Job'],
])

const POD = { group: '', version: 'v1', kind: 'Pod' }
const PODS = { group: '', version: 'v1', resource: 'pods' }

/** The creation of the Pod that the template of an object describes; undefined where it has none. */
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
