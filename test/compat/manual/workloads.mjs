// The workloads that the audit's warnings and inventory lines are about.
import { DIGESTS, GOOD, pin, REGISTRY } from '../harness/images.mjs'
import { createSpec, createWorkload, listNamespaces, listRunning } from '../harness/objects.mjs'

/** Both ended within one and a half intervals before the scripts' clock starts. */
function listFinished() {
  const [startedAt, finishedAt] = ['2026-12-27T05:58:00Z', '2026-12-27T05:59:00Z']
  const metadata = (name) => ({ name, namespace: 'shop', creationTimestamp: startedAt })
  const spec = (image) => ({ ...createSpec(image), restartPolicy: 'Never' })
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
