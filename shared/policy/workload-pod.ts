import type { AdmissionRequest, UserInfo } from '../admission/types.ts'
import { getPodTemplate } from '../image/extract.ts'
import { getName, objectAt } from '../json/fields.ts'
import { getOwn, isJsonObject } from '../json.ts'

// The request with which a workload's controller will create a Pod.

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
export function creatorsOf(kind: string): [UserInfo, UserInfo] {
  const account = (Object.hasOwn(CREATORS, kind) && CREATORS[kind]) || 'controller'
  return [
    toControllerUser(account),
    { username: 'system:kube-controller-manager', groups: ['system:authenticated'] },
  ]
}

export function toControllerUser(account: string): UserInfo {
  return {
    username: `system:serviceaccount:kube-system:${account}`,
    groups: [SERVICE_ACCOUNTS, `${SERVICE_ACCOUNTS}:kube-system`, 'system:authenticated'],
  }
}

/** For kinds that create no Pods directly, the kind that owns their Pods. */
const OWNERS = new Map([
  ['Deployment', 'ReplicaSet'],
  ['CronJob', 'Job'],
])

/** What controllers add to the labels of a template. Hashes and times are made up. */
function getAddedLabels(kind: string, name: string): Record<string, string> {
  const hash = '5d8f7c6b9'
  const job = `${name}-29000000`
  const byKind: Record<string, Record<string, string>> = {
    CronJob: { 'job-name': job, 'batch.kubernetes.io/job-name': job },
    DaemonSet: { 'controller-revision-hash': hash, 'pod-template-generation': '1' },
    Deployment: { 'pod-template-hash': hash },
    StatefulSet: {
      'apps.kubernetes.io/pod-index': '0',
      'controller-revision-hash': `${name}-${hash}`,
      'statefulset.kubernetes.io/pod-name': `${name}-0`,
    },
  }
  return (Object.hasOwn(byKind, kind) && byKind[kind]) || {}
}

// Validate loads this file at its start, and importing admission/pod-type.ts would add to that.
const POD = { group: '', version: 'v1', kind: 'Pod' }
const PODS = { group: '', version: 'v1', resource: 'pods' }

/** The CREATE request for a Pod from the object's template; undefined without a template. */
export function podOf(request: AdmissionRequest, userInfo: UserInfo): AdmissionRequest | undefined {
  const { uid, object, namespace, kind } = request
  const template = getPodTemplate(request)
  if (object === null || template === undefined) return undefined
  const metadata = getOwn(template, 'metadata')
  const name = getName(object)
  const labels = { ...objectAt(metadata, 'labels'), ...getAddedLabels(kind.kind, name) }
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
        ...(Object.keys(labels).length > 0 && { labels }),
        generateName: `${name}-`,
        ownerReferences: [{ ...owner, controller: true, blockOwnerDeletion: true }],
      },
      spec: getOwn(template, 'spec') ?? null,
    },
    oldObject: null,
    options: null,
  }
}
