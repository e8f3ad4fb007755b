import { manifest, TEMPLATE } from './manifests.ts'

const UID = '6f1e4c1a-0000-4000-8000-000000000000'

function podSpec(cpu: string, more: object = {}) {
  const containers = TEMPLATE.spec.containers.map((each) => ({
    ...each,
    resources: { limits: { cpu } },
  }))
  return { containers, ...more }
}

export const pod = (name: string, cpu: string, more: object = {}) =>
  manifest('v1', 'Pod', name, { spec: podSpec(cpu, more) })

export function app(name: string, cpu: string, spec: object = {}, kind = 'Deployment') {
  const labels = { app: name }
  const template = { metadata: { labels }, spec: podSpec(cpu) }
  return manifest('apps/v1', kind, name, {
    spec: { selector: { matchLabels: labels }, template, ...spec },
  })
}

const jobSpec = (cpu: string, spec: object = {}) => ({
  template: { spec: podSpec(cpu, { restartPolicy: 'Never' }) },
  ...spec,
})
const job = (cpu: string, spec: object) =>
  manifest('batch/v1', 'Job', 'job', { spec: jobSpec(cpu, spec) })
const cronJob = (name: string, cpu: string) =>
  manifest('batch/v1', 'CronJob', name, {
    spec: { schedule: '0 0 * * *', jobTemplate: { spec: jobSpec(cpu) } },
  })

function database(replicas: number) {
  const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '4Gi' } } }
  const volumeClaimTemplates = [{ metadata: { name: 'data' }, spec }]
  return app('db', '1m', { replicas, volumeClaimTemplates }, 'StatefulSet')
}

const CPU = { 'limits.cpu': '1' }

export const quota = (hard: object = CPU, spec: object = {}) =>
  manifest('v1', 'ResourceQuota', 'share', { spec: { hard, ...spec } })

/** A quota of one CPU, as `kubectl get` prints it. */
function dumped(used: string, spec: object = {}) {
  const status = { hard: CPU, used: { 'limits.cpu': used } }
  return { ...quota(CPU, spec), metadata: { name: 'share', uid: UID }, status }
}

export interface QuotaRow {
  name: string
  cluster: object[]
  old?: object[]
  apply: object[]
  /** A part of each refusal, in order. */
  refused: string[]
}

const DEADLINE = { activeDeadlineSeconds: 60 }

/** What `scan` and `simulate` must both make of one apply. */
export const QUOTA_ROWS: QuotaRow[] = [
  {
    name: 'two Pods add up, and the refused one leaves room for a third',
    cluster: [dumped('0')],
    apply: [pod('a', '600m'), pod('b', '600m'), pod('c', '400m')],
    refused: [
      '"b" is forbidden: exceeded quota: share, requested: limits.cpu=600m, used: limits.cpu=600m',
    ],
  },
  {
    name: 'the same object counts once',
    cluster: [dumped('0')],
    apply: [pod('a', '200m'), pod('a', '200m'), app('b', '800m'), app('b', '800m')],
    refused: [],
  },
  {
    name: 'only the Pods within a scope count',
    cluster: [dumped('0', { scopes: ['Terminating'] })],
    apply: [pod('a', '900m'), pod('b', '600m', DEADLINE), pod('c', '600m', DEADLINE)],
    refused: ['"c" is forbidden'],
  },
  {
    name: 'replicas fill a quota exactly',
    cluster: [dumped('100m')],
    apply: [app('a', '300m', { replicas: 3 })],
    refused: [],
  },
  {
    name: 'the first replica without room is named, and its workload uses none',
    cluster: [dumped('0')],
    apply: [app('a', '300m', { replicas: 2_000_000_000 }), app('b', '1')],
    refused: ['used: limits.cpu=900m, limited: limits.cpu=1 (replica 4 of 2000000000)'],
  },
  {
    name: 'workloads add up',
    cluster: [dumped('0')],
    apply: [app('a', '300m', { replicas: 2 }), app('b', '500m', {}, 'DaemonSet')],
    refused: ['used: limits.cpu=600m'],
  },
  {
    name: 'a Job runs no more Pods than it needs',
    cluster: [dumped('0')],
    apply: [job('400m', { parallelism: 5, completions: 2 }), app('a', '300m')],
    refused: ['used: limits.cpu=800m'],
  },
  {
    name: 'CronJobs must fit, but not together',
    cluster: [dumped('0')],
    apply: [cronJob('a', '600m'), cronJob('b', '600m'), cronJob('c', '2')],
    refused: ['requested: limits.cpu=2, used: limits.cpu=0'],
  },
  {
    name: 'a quota in the apply counts what stored workloads run',
    cluster: [],
    old: [app('b', '300m', { replicas: 2 })],
    apply: [quota(), app('a', '500m'), app('b', '300m', { replicas: 2 })],
    refused: ['requested: limits.cpu=500m, used: limits.cpu=600m'],
  },
  {
    name: 'a raised limit holds for the same apply',
    cluster: [dumped('1')],
    apply: [quota({ 'limits.cpu': '2' }), pod('a', '1'), pod('b', '1m')],
    refused: ['used: limits.cpu=2, limited: limits.cpu=2'],
  },
  {
    name: 'an unchanged workload needs no room',
    cluster: [dumped('1')],
    old: [app('a', '500m', { replicas: 2 })],
    apply: [app('a', '500m', { replicas: 2, minReadySeconds: 5 })],
    refused: [],
  },
  {
    name: 'a stored workload that lacks its Pods still needs room',
    cluster: [dumped('1')],
    old: [
      { ...app('a', '500m'), metadata: { name: 'a', uid: UID }, status: { observedGeneration: 1 } },
    ],
    apply: [app('a', '500m')],
    refused: ['used: limits.cpu=1'],
  },
  {
    name: 'a scale-up needs room for the further replicas, and no ReplicaSet',
    cluster: [quota({ ...CPU, 'count/replicasets.apps': '1' })],
    old: [app('a', '250m', { replicas: 2 })],
    apply: [app('a', '250m', { replicas: 5 })],
    refused: ['(replica 3 of 3)'],
  },
  {
    name: 'a scale-down makes room',
    cluster: [dumped('1')],
    old: [app('a', '500m', { replicas: 2 })],
    apply: [app('a', '500m', { replicas: 1 }), app('b', '500m')],
    refused: [],
  },
  {
    name: 'a rolling update needs room for its surge',
    cluster: [dumped('1')],
    old: [app('a', '500m', { replicas: 2 })],
    apply: [app('a', '400m', { replicas: 2 })],
    refused: ['requested: limits.cpu=400m, used: limits.cpu=1,'],
  },
  {
    name: 'an update that may remove a Pod first needs none, and frees the rest',
    cluster: [dumped('1')],
    old: [app('a', '250m', { replicas: 4 })],
    apply: [app('a', '200m', { replicas: 4 }), app('b', '200m'), app('c', '1m')],
    refused: ['requested: limits.cpu=1m, used: limits.cpu=1,'],
  },
  {
    name: 'Recreate frees all old Pods first',
    cluster: [dumped('1')],
    old: [app('a', '500m', { replicas: 2, strategy: { type: 'Recreate' } })],
    apply: [app('a', '600m', { replicas: 2, strategy: { type: 'Recreate' } })],
    refused: ['used: limits.cpu=600m, limited: limits.cpu=1 (replica 2 of 2)'],
  },
  {
    name: 'each replica of a StatefulSet has its claims',
    cluster: [quota({ 'requests.storage': '10Gi' })],
    apply: [database(3)],
    refused: ['used: requests.storage=8Gi, limited: requests.storage=10Gi (replica 3 of 3)'],
  },
  {
    name: 'the claims of stored replicas are not made again',
    cluster: [quota({ 'requests.storage': '12Gi' })],
    old: [database(2)],
    apply: [database(3)],
    refused: [],
  },
]
