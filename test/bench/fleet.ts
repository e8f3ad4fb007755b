import { chmodSync } from 'node:fs'
import { createServer } from 'node:http'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import type { Workspace } from '#test/cluster/parts/workspace.ts'
import { hashOf } from '#test/fakes/review.ts'
import { storedMetadata, storedNamespace } from '#test/fakes/running.ts'
import type { PushedImage, World } from '#test/fakes/world.ts'

const REPLICAS = 5
const NAMESPACES = 50
const SIDECARS = 10

/** Stands in for `kubectl config view`, whose last argument is `--context=NAME`. */
const KUBECTL = `#!/bin/sh\nfor last; do :; done\ncat "contexts/\${last#--context=}.json"\n`

export const getToken = (cluster: string) => hashOf(cluster).slice(0, 40)

/** Writes a `bin/kubectl` that has a context for each cluster, whose API server is at `url/NAME`. */
export function writeKubectl(workspace: Workspace, url: string, names: readonly string[]): void {
  for (const name of names)
    workspace.write(`contexts/${name}.json`, {
      clusters: [{ cluster: { server: `${url}/${name}` } }],
    })
  chmodSync(workspace.write('bin/kubectl', KUBECTL), 0o755)
}

/** Pushes images, of which every tenth is unsigned. */
export async function pushImages(world: World, count: number): Promise<PushedImage[]> {
  const images: PushedImage[] = []
  for (let at = 0; at < count; at++)
    images.push(await world.push(`app-${at}`, at % 10 === 9 ? [] : ['release']))
  return images
}

/** A Pod of a Deployment with a sidecar, of about 4 KB. As in a cluster, no two specs are equal. */
export function fleetPod(index: number, images: readonly PushedImage[]) {
  const workload = Math.floor(index / REPLICAS)
  const sidecar = Math.floor(workload / images.length) % SIDECARS
  const own = [images[workload % images.length]!, images[sidecar]!]
  const token = `kube-api-access-${index}`
  const fields = Object.fromEntries(Array.from({ length: 80 }, (_, at) => [`f:field${at}`, {}]))
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      ...storedMetadata(`app-${workload}-1-${index}`, {
        namespace: `team-${workload % NAMESPACES}`,
        labels: { app: `app-${workload}`, 'pod-template-hash': '1' },
        owner: ['apps/v1', 'ReplicaSet', `app-${workload}-1`],
      }),
      managedFields: [{ manager: 'kubelet', fieldsType: 'FieldsV1', fieldsV1: fields }],
    },
    spec: {
      nodeName: `node-${index % 100}`,
      volumes: [{ name: token, projected: { sources: [{ serviceAccountToken: { path: 'a' } }] } }],
      containers: own.map(({ tagged }, at) => ({
        name: `c${at}`,
        image: tagged,
        env: Array.from({ length: 10 }, (_, n) => ({ name: `SETTING_${n}`, value: `${workload}` })),
        resources: { requests: { cpu: '100m', memory: '128Mi' }, limits: { memory: '256Mi' } },
        volumeMounts: [{ name: token, mountPath: '/var/run/secrets/kubernetes.io/serviceaccount' }],
      })),
    },
    status: {
      phase: 'Running',
      conditions: ['Initialized', 'Ready', 'ContainersReady', 'PodScheduled'].map((type) => ({
        type,
        status: 'True',
        lastTransitionTime: '2026-03-01T12:00:00Z',
      })),
      containerStatuses: own.map(({ tagged, reference, digest }, at) => ({
        name: `c${at}`,
        image: tagged,
        imageID: `${reference}@${digest}`,
        ready: true,
      })),
    },
  }
}

/** A Deployment of `fleetPod`, or its ReplicaSet. */
function fleetWorkload(index: number, images: readonly PushedImage[], isReplicaSet: boolean) {
  const { metadata, spec } = fleetPod(index * REPLICAS, images)
  const [name, { namespace, labels }] = [`app-${index}`, metadata]
  const containers = spec.containers.map(({ volumeMounts: _, ...container }) => container)
  return {
    metadata: isReplicaSet
      ? storedMetadata(`${name}-1`, { namespace, owner: ['apps/v1', 'Deployment', name] })
      : storedMetadata(name, { namespace }),
    spec: { replicas: REPLICAS, template: { metadata: { labels }, spec: { containers } } },
  }
}

/**
 * Serves the lists of a cluster with this many Pods in pages, under any path prefix. `own` has the
 * lists that differ between clusters, by `PREFIX/RESOURCE`.
 */
export async function startFleetApi(
  pods: number,
  images: readonly PushedImage[],
  own: ReadonlyMap<string, readonly object[]> = new Map(),
) {
  const lists: Record<string, [count: number, item: (index: number) => object]> = {
    pods: [pods, (index) => fleetPod(index, images)],
    namespaces: [NAMESPACES, (index) => storedNamespace(`team-${index}`)],
    deployments: [pods / REPLICAS, (index) => fleetWorkload(index, images, false)],
    replicasets: [pods / REPLICAS, (index) => fleetWorkload(index, images, true)],
  }
  const pages = new Map<string, string>()
  const server = createServer(({ url = '' }, response) => {
    const { pathname, searchParams, search } = new URL(url, 'http://api.test')
    const resource = pathname.split('/').at(-1) ?? ''
    const items = own.get(`${pathname.split('/')[1]}/${resource}`)
    if (items !== undefined) {
      response.end(JSON.stringify({ metadata: {}, items }))
      return
    }
    const [count, item] = lists[resource] ?? [0, () => ({})]
    const start = Number(searchParams.get('continue'))
    const end = Math.min(start + Number(searchParams.get('limit')), count)
    const page =
      pages.get(resource + search) ??
      JSON.stringify({
        metadata: { continue: end < count ? `${end}` : '' },
        items: Array.from({ length: end - start }, (_, at) => item(start + at)),
      })
    pages.set(resource + search, page)
    response.end(page)
  })
  const port = await listenLocally(server, 0)
  return { url: `http://127.0.0.1:${port}`, close: () => closeServer(server) }
}
