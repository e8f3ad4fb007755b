import { imagesOf, type KubeObject, type Metadata, ownedBy, pod } from '../objects.ts'
import { isOwnedBy } from './stand-ins/controllers.ts'
import { renderDatabasePod } from './stand-ins/operators.ts'
import type { Story } from './story.ts'
import { locateKind, type Workload } from './workloads.ts'

const REVISION = 'deployment.kubernetes.io/revision'
const REVISION_HASH = 'controller-revision-hash'

let scheduledMinute = Math.floor(Date.now() / 60_000)

/** Names a Job as the controller of its CronJob does, with a later time for each. */
export const nameNextJob = ({ metadata }: KubeObject) => `${metadata.name}-${scheduledMinute++}`

/** The Pod that the workload's controller would make now. The digest map goes by its owner and its revision. */
export async function renderNextPod(story: Story, each: Workload): Promise<KubeObject> {
  const stored = await story.read(each)
  const name = `${each.name}-next`
  if (each.kind === 'Database') {
    const next = renderDatabasePod(stored)
    return { ...next, metadata: { ...next.metadata, name } }
  }
  const template = (stored.spec.jobTemplate ?? stored).spec.template!
  const metadata: Metadata = template.metadata ?? {}
  const origin = await findOrigin(story, stored)
  const labels = { ...metadata.labels, ...origin.labels }
  return pod(imagesOf(stored)[0]!, { ...metadata, ...origin, name, labels }, template.spec)
}

/** The owner and the labels that a controller gives the Pods of this workload. */
async function findOrigin({ stage }: Story, stored: KubeObject): Promise<Metadata> {
  const { kind, metadata } = stored
  async function listOwned(owned: string): Promise<(KubeObject & { revision?: number })[]> {
    const { items } = JSON.parse(
      await stage.plane.api('GET', locateKind(owned, metadata.namespace)),
    )
    return items.filter((each: KubeObject) => isOwnedBy(each, stored))
  }

  if (kind === 'CronJob') {
    const job = { ...metadata, name: nameNextJob(stored) }
    return ownedBy({ ...stored, kind: 'Job', metadata: job })
  }
  if (kind === 'StatefulSet' || kind === 'DaemonSet') {
    const revisions = await listOwned('ControllerRevision')
    const { name, labels } = revisions.sort((a, b) => b.revision! - a.revision!)[0]!.metadata
    const hash = kind === 'StatefulSet' ? name : labels?.[REVISION_HASH]
    return { ...ownedBy(stored), labels: { [REVISION_HASH]: hash! } }
  }
  const current = (await listOwned('ReplicaSet')).find((set) =>
    kind === 'Rollout'
      ? set.spec.replicas !== 0
      : set.metadata.annotations?.[REVISION] === metadata.annotations?.[REVISION],
  )
  if (current === undefined) throw new Error(`${kind} ${metadata.name} has no current ReplicaSet`)
  return ownedBy({ ...current, apiVersion: 'apps/v1', kind: 'ReplicaSet' })
}
