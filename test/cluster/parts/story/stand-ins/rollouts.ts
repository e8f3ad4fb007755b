import { createHash } from 'node:crypto'
import { type KubeObject, type Metadata, ownedBy } from '../../objects.ts'
import type { Stage } from '../../stage.ts'
import { locateKind } from '../workloads.ts'
import { type Controller, isOwnedBy, write } from './controllers.ts'

/** Keeps a ReplicaSet for each template that a Rollout has had, and scales all but the current one to zero. */
export function createRolloutController(stage: Stage): Controller {
  return async ({ Rollout, ReplicaSet }) => {
    for (const rollout of Rollout) {
      const wanted = renderReplicaSet(rollout)
      const where = locateKind('ReplicaSet', rollout.metadata.namespace)
      const owned = ReplicaSet.filter((each) => isOwnedBy(each, rollout))
      if (!owned.some(({ metadata }) => metadata.name === wanted.metadata.name))
        await write(stage, 'POST', where, wanted)
      for (const { metadata, spec } of owned) {
        const replicas = metadata.name === wanted.metadata.name ? wanted.spec.replicas : 0
        if (spec.replicas !== replicas)
          await write(stage, 'PATCH', `${where}/${metadata.name}`, { spec: { replicas } })
      }
    }
  }
}

function renderReplicaSet(rollout: KubeObject) {
  const { template, replicas } = rollout.spec
  const hash = createHash('sha256').update(JSON.stringify(template)).digest('hex').slice(0, 8)
  const metadata: Metadata = template?.metadata ?? {}
  const labels = { ...metadata.labels, 'rollout-hash': hash }
  return {
    metadata: { name: `${rollout.metadata.name}-${hash}`, ...ownedBy(rollout) },
    spec: {
      replicas,
      selector: { matchLabels: labels },
      template: { ...template, metadata: { ...metadata, labels } },
    },
  }
}
