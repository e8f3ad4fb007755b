import pLimit from 'p-limit'
import type { Api } from '#test/cluster/parts/api.ts'
import type { KeyName, World } from '#test/fakes/world.ts'
import { createNamespace } from '../peers/pods.ts'
import { IMAGE_OWNERS, type Size } from './documents.ts'

const CONCURRENT_REQUESTS = 16

/** This many workloads run each image, in different namespaces. */
const WORKLOADS_PER_IMAGE = 4

/** One in this many workloads lacks `NEW_LABEL`, and so fails the policy of the what-if. */
export const UNLABELLED_EVERY = 10
export const NEW_LABEL = 'tier'

/** The library's policy `allowed-image-repos` demands that a repository ends in this. */
const LAST_FOLDER = 'myknownimage'

/** The first folder of the unsigned images, for which there is no policy. */
export const STRANGER = 'stranger'

export type Workload = ReturnType<typeof describeWorkload>

/**
 * Pushes and signs the images, and describes the workloads that run them, each with a sidecar. One
 * in `unsignedEvery` images is a stranger's.
 */
export async function createWorkloads(
  world: World,
  size: Size,
  unsignedEvery = Number.POSITIVE_INFINITY,
): Promise<Workload[]> {
  const push = async (name: string, by: KeyName[] = ['release']) =>
    (await world.push(`${name}/${LAST_FOLDER}`, by)).pinned
  const sidecar = await push(`${IMAGE_OWNERS[1]}/proxy`)
  const count = Math.ceil(size.workloads / WORKLOADS_PER_IMAGE)
  const images = await forEachIndex(count, (at) =>
    (at + 1) % unsignedEvery === 0
      ? push(`${STRANGER}/app-${at}`, [])
      : push(`${IMAGE_OWNERS[at % IMAGE_OWNERS.length]}/app-${at}`),
  )
  return Array.from({ length: size.workloads }, (_, at) => {
    const image = images[Math.floor(at / WORKLOADS_PER_IMAGE)]!
    return describeWorkload(at, size, [image, sidecar])
  })
}

/** The Pods pass every policy of `createDocuments`. */
export function describeWorkload(at: number, size: Size, images: readonly string[]) {
  const name = `app-${at}`
  const labels = {
    app: name,
    'app.kubernetes.io/name': name,
    'corp.org/version': 'v1.0.0',
    ...(at % UNLABELLED_EVERY > 0 && { [NEW_LABEL]: 'web' }),
  }
  const containers = images.map((image, index) => ({
    name: `c${index}`,
    image,
    imagePullPolicy: 'Always',
    ports: [{ name: `http-${index}`, containerPort: 8080 + index }],
    env: Array.from({ length: 5 }, (_, n) => ({ name: `SETTING_${n}`, value: name })),
    resources: { requests: { cpu: '100m', memory: '128Mi' }, limits: { memory: '128Mi' } },
    readinessProbe: { httpGet: { path: '/ready', port: 8080 + index } },
    securityContext: {
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
      capabilities: { drop: ['ALL'] },
    },
  }))
  const securityContext = {
    runAsNonRoot: true,
    runAsUser: 1000,
    runAsGroup: 3000,
    fsGroup: 2000,
    seccompProfile: { type: 'RuntimeDefault' },
  }
  return {
    name,
    namespace: `team-${at % size.namespaces}`,
    replicas: Math.round(size.pods / size.workloads),
    template: { metadata: { labels }, spec: { containers, securityContext } },
  }
}

/** Stores each workload as a Deployment with its ReplicaSet and Pods, and returns one Pod of each. */
export async function fillCluster(api: Api, workloads: readonly Workload[]) {
  const namespaces = [...new Set(workloads.map(({ namespace }) => namespace))]
  // The dry-run Pods of the commands may go to this namespace.
  await api('POST', '/api/v1/namespaces/default/serviceaccounts', { metadata: { name: 'default' } })
  await forEachIndex(namespaces.length, (at) => createNamespace(api, namespaces[at]!))
  return forEachIndex(workloads.length, (at) => storeWorkload(api, workloads[at]!))
}

async function storeWorkload(api: Api, { name, namespace, replicas, template }: Workload) {
  const { labels } = template.metadata
  const spec = { replicas, selector: { matchLabels: { app: name } }, template }
  async function create(kind: string, metadata: { name: string; ownerReferences?: object[] }) {
    const where = `/apis/apps/v1/namespaces/${namespace}/${kind.toLowerCase()}s`
    const stored = JSON.parse(await api('POST', where, { metadata: { ...metadata, labels }, spec }))
    const { uid } = stored.metadata
    return [{ apiVersion: 'apps/v1', kind, name: metadata.name, uid, controller: true }]
  }
  const deployment = await create('Deployment', { name })
  const ownerReferences = await create('ReplicaSet', {
    name: `${name}-1`,
    ownerReferences: deployment,
  })
  const metadata = { generateName: `${name}-1-`, labels, ownerReferences }
  const pod = { path: `/api/v1/namespaces/${namespace}/pods`, body: { ...template, metadata } }
  for (let count = 0; count < replicas; count++) await api('POST', pod.path, pod.body)
  return pod
}

function forEachIndex<T>(length: number, work: (at: number) => Promise<T>): Promise<T[]> {
  return pLimit(CONCURRENT_REQUESTS).map(Array.from({ length }), (_, at) => work(at))
}
