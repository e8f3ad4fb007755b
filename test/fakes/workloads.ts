import type { KubeTransport } from '#shared/cluster/kube-client.ts'
import { getName } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { type PodOptions, storedMetadata } from './running.ts'

/** The containers `c0`, `c1` and so on, or other members of a Pod's spec. */
export type Images = readonly string[] | JsonObject

export function toSpec(images: Images): JsonObject {
  return Array.isArray(images)
    ? { containers: images.map((image, at) => ({ name: `c${at}`, image })) }
    : (images as JsonObject)
}

/** A workload whose template has these images, and the labels of `options`. */
export function storedWorkload(
  kind: 'Deployment' | 'ReplicaSet' | 'CronJob',
  name: string,
  images: Images,
  options: PodOptions = {},
): JsonObject {
  const template = { metadata: { labels: options.labels ?? {} }, spec: toSpec(images) }
  return {
    apiVersion: kind === 'CronJob' ? 'batch/v1' : 'apps/v1',
    kind,
    metadata: storedMetadata(name, options),
    spec: kind === 'CronJob' ? { jobTemplate: { spec: { template } } } : { template },
  }
}

/** The manifest of Deployment `shop/web`, which an API server accepts. */
export function deploymentWith(images: Images): JsonObject {
  const labels = { app: 'web' }
  const template = { metadata: { labels }, spec: toSpec(images) }
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'web', namespace: 'shop' },
    spec: { selector: { matchLabels: labels }, template },
  }
}

/** A Pod of an operator's Database of the same name, unless it is given another owner. */
export function ownedPod(
  name: string,
  images: Images,
  { annotations = {}, ...options }: PodOptions & { annotations?: Record<string, string> } = {},
): JsonObject {
  const owner = ['example.com/v1', 'Database', name] as const
  const metadata = { ...storedMetadata(name, { owner, ...options }), annotations }
  return { apiVersion: 'v1', kind: 'Pod', metadata, spec: toSpec(images) }
}

/** A CronJob with these images, its complete Job, and the finished Pod of that Job with others. */
export function storedRun(name: string, images: Images, ofPod: Images): JsonObject[] {
  const job = {
    ...storedWorkload('ReplicaSet', `${name}-1`, images, { owner: ['batch/v1', 'CronJob', name] }),
    apiVersion: 'batch/v1',
    kind: 'Job',
    status: { conditions: [{ type: 'Complete', status: 'True' }] },
  }
  const pod = ownedPod(`${name}-1-x`, ofPod, { owner: ['batch/v1', 'Job', `${name}-1`] })
  return [storedWorkload('CronJob', name, images), job, { ...pod, status: { phase: 'Succeeded' } }]
}

/** Answers lists and gets from these objects. `refuse` may give the status of a resource's error. */
export function serveObjects(
  objects: readonly JsonObject[],
  refuse: (resource: string) => number | undefined = () => undefined,
): KubeTransport {
  return async (address) => {
    const { pathname } = new URL(address, 'https://api.test')
    const [resource = '', name] = pathname.replace(/^.*?\/v1\//, '').split('/')
    const items = objects.filter(({ kind }) => `${kind}s`.toLowerCase() === resource)
    const found = name === undefined ? { items } : items.find((each) => getName(each) === name)
    const status = refuse(resource) ?? (found ? 200 : 404)
    return Response.json(status === 200 ? found : { kind: 'Status', message: 'refused' }, {
      status,
    })
  }
}
