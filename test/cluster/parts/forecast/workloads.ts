import { expect } from 'vitest'
import { REVISION_LABEL } from '#shared/tools/webhook/digest-map/format.ts'
import { BREAK_GLASS_LABEL } from '#shared/tools/webhook/selectors.ts'
import type { Namespace } from '../namespace.ts'
import { type KubeObject, type Metadata, ownedBy, workload } from '../objects.ts'
import { stage } from '../suite.ts'
import { INJECT } from '../verified-list/objects.ts'
import type { DrawnWorkload } from './draw.ts'

/** Creates drawn workloads in a namespace, and tries their next Pods. */
export async function openWorkloads(ns: Namespace) {
  const { plane, neighbours } = stage
  await neighbours.mutatePods(ns.name, ({ metadata, spec }) => {
    const image = metadata.annotations?.[INJECT]
    return image === undefined || spec.containers?.some(({ name }) => name === 'sidecar')
      ? []
      : [{ op: 'add', path: '/spec/containers/-', value: { name: 'sidecar', image } }]
  })

  const toTemplate = ({ name, image, sidecar, hasTeam }: DrawnWorkload) => ({
    metadata: {
      labels: { app: name, ...(hasTeam && { team: 'shop' }) },
      ...(sidecar && { annotations: { [INJECT]: sidecar } }),
    },
    spec: { containers: [{ name: 'app', image }] },
  })

  /** The owner and the revision label that the workload's controller gives a Pod. */
  async function findOwner({ kind, name }: DrawnWorkload): Promise<Metadata> {
    if (kind === 'Database') {
      const owner = { apiVersion: 'example.com/v1', kind, name, uid: `${name}-${ns.name}` }
      return { ownerReferences: [{ ...owner, controller: true }] }
    }
    if (kind === 'StatefulSet') {
      const set = await ns.get(kind, name)
      const { updateRevision } = set.status as { updateRevision: string }
      return { ...ownedBy(set), labels: { [REVISION_LABEL]: updateRevision } }
    }
    const sets = await ns.list('ReplicaSet')
    const set = sets.find(({ metadata }) => metadata.labels?.app === name)!
    return ownedBy({ ...set, apiVersion: 'apps/v1', kind: 'ReplicaSet' })
  }

  async function toPod(each: DrawnWorkload): Promise<KubeObject> {
    const [{ metadata, spec }, owner] = [toTemplate(each), await findOwner(each)]
    const labels = { ...metadata.labels, ...owner.labels }
    const all = { ...metadata, ...owner, labels, generateName: `${each.name}-` }
    return { apiVersion: 'v1', kind: 'Pod', metadata: all, spec }
  }

  /** The API server's message, which is empty if it admits the workload's next Pod. */
  async function tryPod(each: DrawnWorkload): Promise<string> {
    const where = `${ns.pathOf('Pod')}?dryRun=All`
    const { code, text } = await plane.send('POST', where, await toPod(each))
    return code === 201 ? '' : JSON.parse(text).message
  }

  const listPods = async ({ name }: DrawnWorkload) =>
    (await ns.list('Pod')).filter(({ metadata }) => metadata.labels?.app === name)

  async function create(each: DrawnWorkload): Promise<void> {
    const { kind, name, image, age } = each
    const replicas = age === 'idle' ? 0 : 1
    const spec = { template: toTemplate(each), replicas }
    await ns.create(kind === 'Database' ? await toPod(each) : workload(kind, image, { name }, spec))
    await expect.poll(() => listPods(each)).toHaveLength(replicas)
  }

  /** The API server's cache of Namespaces has the label once it admits or denies a Pod for it. */
  async function setBreakGlass(value: 'true' | null, denied: DrawnWorkload): Promise<void> {
    const labels = { [BREAK_GLASS_LABEL]: value }
    await plane.api('PATCH', `/api/v1/namespaces/${ns.name}`, { metadata: { labels } })
    const probe = { ...denied, kind: 'Database' } as const
    await expect.poll(async () => (await tryPod(probe)) === '').toBe(value !== null)
  }

  return {
    tryPod,

    /** Creates workloads that no webhook of ours sees. `denied` is an image that never gets in. */
    async createUnchecked(all: readonly DrawnWorkload[], denied: string): Promise<void> {
      const probe = { ...all[0]!, image: denied, sidecar: undefined }
      if (all.length === 0) return
      await setBreakGlass('true', probe)
      await Promise.all(all.map(create))
      await ns.atRest()
      await setBreakGlass(null, probe)
    },

    /** Replaces the workload's Pod by one that the webhooks have seen, if they admit it. */
    async replacePod(each: DrawnWorkload): Promise<void> {
      if ((await tryPod(each)) !== '') return
      const [{ metadata }] = (await listPods(each)) as [KubeObject]
      await plane.send('DELETE', `${ns.pathOf('Pod')}/${metadata.name}`)
      if (each.kind === 'Database') await ns.create(await toPod(each))
      await expect
        .poll(async () => (await listPods(each)).map((pod) => pod.metadata.uid === metadata.uid))
        .toEqual([false])
    },
  }
}
