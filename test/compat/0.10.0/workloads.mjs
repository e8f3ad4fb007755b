// The workloads of 0.9.0, and those that this release's warnings and inventory lines are about.
import { createSpec, listNamespaces, REGISTRY } from '../0.7.0/workloads.mjs'
import { GOOD, listRunning } from '../0.9.0/workloads.mjs'
import { DIGESTS, pin } from './setup.mjs'

export * from '../0.9.0/workloads.mjs'

/** A ReplicaSet and its running Pod. `imageID` is what the Pod's node reports. */
export function createWorkload(name, image, { imageID, namespace = 'shop', labels } = {}) {
  const [owner, pod] = structuredClone(listRunning(['own']).slice(-2))
  const uid = `${Buffer.from(name).toString('hex').padEnd(8, '0').slice(0, 8)}${owner.metadata.uid.slice(8)}`
  const metadata = { labels: { app: name, ...labels } }
  Object.assign(owner.metadata, { name, namespace, uid })
  owner.spec.selector = { matchLabels: metadata.labels }
  owner.spec.template = { metadata, spec: createSpec(`${REGISTRY}/${image}`) }
  Object.assign(pod.metadata, { name, namespace, ...metadata })
  Object.assign(pod.metadata.ownerReferences[0], { name, uid })
  pod.spec = createSpec(`${REGISTRY}/${image}`)
  if (imageID) pod.status.containerStatuses = [{ name: 'c0', imageID, state: { running: {} } }]
  return [owner, pod]
}

/** Both ended within one and a half intervals before the scripts' clock starts. */
function listFinished() {
  const [startedAt, finishedAt] = ['2026-12-27T05:58:00Z', '2026-12-27T05:59:00Z']
  const metadata = (name) => ({ name, namespace: 'shop', creationTimestamp: startedAt })
  const spec = (image) => ({ ...createSpec(`${REGISTRY}/${image}`), restartPolicy: 'Never' })
  const terminated = { exitCode: 0, startedAt, finishedAt }
  return [
    {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: metadata('migration'),
      spec: spec(pin('stranger/app:signed')),
      status: {
        phase: 'Succeeded',
        startTime: startedAt,
        containerStatuses: [{ name: 'c0', state: { terminated } }],
      },
    },
    {
      apiVersion: 'batch/v1',
      kind: 'CronJob',
      metadata: metadata('backup'),
      spec: {
        schedule: '58 * * * *',
        jobTemplate: { spec: { template: { spec: spec(GOOD.own) } } },
      },
      status: { lastScheduleTime: startedAt, lastSuccessfulTime: finishedAt },
    },
  ]
}

const BREAK_GLASS = {
  apiVersion: 'v1',
  kind: 'Namespace',
  metadata: {
    name: 'rescue',
    labels: { 'kubernetes.io/metadata.name': 'rescue', 'countersign.dev/break-glass': 'true' },
  },
}

/** What runs, or has run, in the controller's cluster. */
export function listAudited() {
  const stranger = pin('stranger/app:signed')
  return [
    ...listRunning(['own', 'aging-scan', 'exempt-tag', 'blocked']),
    BREAK_GLASS,
    ...createWorkload('rebuilt', 'mesh/proxy:1', {
      imageID: `${REGISTRY}/mesh/proxy@${DIGESTS['mesh/proxy:signed']}`,
    }),
    ...createWorkload('rescued', stranger, { namespace: 'rescue' }),
    ...createWorkload('system', stranger, { namespace: 'kube-system' }),
    ...createWorkload('labelled', stranger, { labels: { unchecked: 'true' } }),
    ...listFinished(),
  ]
}

/** What `audit --image` searches for the blocked image. */
export const listSearched = () => [
  ...listNamespaces(),
  ...createWorkload('pushed', pin('stranger/app:pushed')),
  ...createWorkload('imported', GOOD.own, {
    imageID: `docker.io/library/import-2026-12-01@sha256:${'1'.repeat(64)}`,
  }),
]
