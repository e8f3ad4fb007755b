import { withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { withValue } from '#shared/policy/mutation/stored.ts'
import { runningPod, storedMetadata } from '#test/fakes/running.ts'
import { toSpec } from '#test/fakes/workloads.ts'
import type { PushedImage } from '#test/fakes/world.ts'
import { runs } from '../setup.ts'

// Workloads that an API server would accept, whose Pods may have other images than their templates.

export type Kind =
  | 'Deployment'
  | 'StatefulSet'
  | 'DaemonSet'
  | 'ReplicaSet'
  | 'ReplicationController'
  | 'CronJob'
  | 'Job'

const LABELS = { app: 'web' }
const REVISION = { 'controller-revision-hash': '1', 'pod-template-generation': '1' }

const isBatch = (kind: Kind) => kind.endsWith('Job')
const getVersion = (kind: Kind) =>
  kind === 'ReplicationController' ? 'v1' : isBatch(kind) ? 'batch/v1' : 'apps/v1'

export function toManifest(kind: Kind, images: readonly string[], name = 'web'): JsonObject {
  const restartPolicy = isBatch(kind) ? 'Never' : 'Always'
  const template = { metadata: { labels: LABELS }, spec: { ...toSpec(images), restartPolicy } }
  const selector = kind === 'ReplicationController' ? LABELS : { matchLabels: LABELS }
  const spec =
    kind === 'CronJob'
      ? { schedule: '@daily', jobTemplate: { spec: { template } } }
      : { template, ...(kind !== 'Job' && { selector }) }
  return { apiVersion: getVersion(kind), kind, metadata: { name, namespace: 'shop' }, spec }
}

export function toPodManifest(image: string): JsonObject {
  const metadata = { name: 'web', namespace: 'shop' }
  return { apiVersion: 'v1', kind: 'Pod', metadata, spec: toSpec([image]) }
}

/** The stored workload, what its controller has created, and one Pod. That of a CronJob has finished. */
export function toStored(
  kind: Kind,
  written: readonly string[],
  running: readonly PushedImage[],
  name = 'web',
): [JsonObject, ...JsonObject[]] {
  const annotations = { 'deprecated.daemonset.template.generation': '1' }
  const top = {
    ...withMetadata(toManifest(kind, written, name), { ...storedMetadata(name), annotations }),
    status: kind === 'StatefulSet' ? { updateRevision: '1' } : {},
  }
  const toPod = (by: Kind, owner: string) =>
    runningPod(`${name}-a`, running.map(runs), {
      owner: [getVersion(by), by, owner],
      labels: { ...LABELS, ...REVISION },
    })
  if (kind !== 'Deployment' && kind !== 'CronJob') return [top, toPod(kind, name)]
  const below = kind === 'CronJob' ? 'Job' : 'ReplicaSet'
  const metadata = storedMetadata(`${name}-1`, { owner: [getVersion(kind), kind, name] })
  const [owned, pod] = [
    withMetadata(toManifest(below, written), metadata),
    toPod(below, `${name}-1`),
  ]
  if (kind === 'Deployment') return [top, owned, pod]
  const status = { conditions: [{ type: 'Complete', status: 'True' }] }
  return [top, { ...owned, status }, { ...pod, status: { phase: 'Succeeded' } }]
}

/** The arguments of `admit` for `kubectl rollout restart`. */
export function toRestart(stored: JsonObject) {
  const job = stored.kind === 'CronJob' ? ['spec', 'jobTemplate'] : []
  const path = [...job, 'spec', 'template', 'metadata', 'annotations', 'restartedAt']
  return [withValue(stored, path, 'now'), { operation: 'UPDATE', oldObject: stored }] as const
}
