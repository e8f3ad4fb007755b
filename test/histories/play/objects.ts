// The objects that users and controllers write, and the images in them.
import { createHash } from 'node:crypto'
import { objectAt, objectsAt, stringAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import type { Image } from '../attempt.ts'
import type { Workload } from '../history.ts'
import { INJECTORS, SIDECAR } from './api-server.ts'
import { withBuilds, withDigests } from './images.ts'

const API: Record<string, string> = {
  Deployment: 'apps/v1',
  ReplicaSet: 'apps/v1',
  CronJob: 'batch/v1',
  Job: 'batch/v1',
  Pod: 'v1',
  Scale: 'autoscaling/v1',
  Database: 'example.com/v1',
}

export function getCollection({ apiVersion, kind, metadata }: JsonObject): string {
  const prefix = apiVersion === 'v1' ? 'api' : 'apis'
  return `/${prefix}/${apiVersion}/namespaces/${Object(metadata).namespace}/${String(kind).toLowerCase()}s`
}

export const getPath = (object: JsonObject) =>
  `${getCollection(object)}/${stringAt(object, 'metadata', 'name')}`

function create(kind: string, metadata: object, spec: object): JsonObject {
  return JSON.parse(JSON.stringify({ apiVersion: API[kind], kind, metadata, spec }))
}

export function writeTemplate(workload: Workload) {
  const { name, kind, containers, init, volume, sidecar, isStrict, isInjectedLate } = workload
  const injector = sidecar && INJECTORS[isInjectedLate ? 1 : 0]
  return {
    metadata: {
      labels: { app: name, strict: isStrict && 'yes', injector },
      annotations: { [SIDECAR]: sidecar && withDigests(sidecar) },
    },
    spec: {
      containers: containers.map((image, at) => ({ name: `c${at}`, image: withDigests(image) })),
      initContainers: init && [{ name: 'init', image: withDigests(init) }],
      volumes: volume && [{ name: 'files', image: { reference: withDigests(volume) } }],
      nodeSelector: workload.isOnAmd64 && { 'kubernetes.io/arch': 'amd64' },
      restartPolicy: kind.endsWith('Job') ? 'Never' : 'Always',
      automountServiceAccountToken: false,
    },
  }
}

/** The manifest of a workload. For a Database, that is what its operator would make a Pod from. */
export function writeManifest(workload: Workload): JsonObject {
  const { kind, name, inLab, pin } = workload
  const template = writeTemplate(workload)
  const labels = { app: name, strict: template.metadata.labels.strict }
  const annotations = { 'countersign.dev/pin': pin }
  const metadata = { name, namespace: inLab ? 'lab' : 'shop', labels, annotations }
  if (kind === 'Pod') return create(kind, { ...metadata, ...template.metadata }, template.spec)
  const jobTemplate = { metadata: { labels }, spec: { template } }
  if (kind === 'CronJob') return create(kind, metadata, { schedule: '0 * * * *', jobTemplate })
  const selector = kind === 'Deployment' ? { matchLabels: { app: name } } : undefined
  return create(kind, metadata, { selector, template })
}

export function getTemplate(object: JsonObject): JsonObject {
  if (object.kind === 'Pod') return object
  const spec = objectAt(
    object,
    'spec',
    ...(object.kind === 'CronJob' ? ['jobTemplate', 'spec'] : []),
  )
  return objectAt(spec, 'template')
}

function toOwned(owner: JsonObject) {
  const { name, namespace, uid = `uid-${name}` } = objectAt(owner, 'metadata')
  const { apiVersion, kind } = owner
  return { namespace, ownerReferences: [{ apiVersion, kind, name, uid, controller: true }] }
}

/** The ReplicaSet of a Deployment's template, with the annotations that the controller copies. */
export function writeReplicaSet(deployment: JsonObject): JsonObject {
  const { metadata, spec } = getTemplate(deployment)
  const hex = createHash('sha256')
    .update(JSON.stringify([metadata, spec]))
    .digest('hex')
  const hash = [...hex.slice(0, 9)]
    .map((digit) => 'bcdfghjk24567899'[Number.parseInt(digit, 16)])
    .join('')
  const labels = { ...objectAt(metadata, 'labels'), 'pod-template-hash': hash }
  const { name, annotations } = objectAt(deployment, 'metadata')
  const template = { metadata: { ...Object(metadata), labels }, spec }
  const own = { ...toOwned(deployment), name: `${name}-${hash}`, labels, annotations }
  return create('ReplicaSet', own, { replicas: 1, selector: { matchLabels: labels }, template })
}

/** The controller names a Job after the minute of its schedule. */
export function writeJob(cronJob: JsonObject, minute: number): JsonObject {
  const { metadata, spec } = objectAt(cronJob, 'spec', 'jobTemplate')
  const name = `${stringAt(cronJob, 'metadata', 'name')}-${minute}`
  return create('Job', { ...Object(metadata), ...toOwned(cronJob), name }, Object(spec))
}

export function writeScale(deployment: JsonObject, replicas: number): JsonObject {
  const { name, namespace } = objectAt(deployment, 'metadata')
  return create('Scale', { name, namespace }, { replicas })
}

export function writePod(owner: JsonObject): JsonObject {
  const { metadata, spec } = getTemplate(owner)
  const generateName = `${stringAt(owner, 'metadata', 'name')}-`
  return create('Pod', { ...Object(metadata), ...toOwned(owner), generateName }, Object(spec))
}

/** The images that a Pod or a template has, by their places, with builds in place of digests. */
export function readImages(object: JsonObject): Pick<Image, 'name' | 'place'>[] {
  const template = getTemplate(object)
  const isLate = stringAt(template, 'metadata', 'labels', 'injector') === INJECTORS[1]
  const list = (member: string) => objectsAt(template, 'spec', member)
  const toImage = (place: Image['place']) => (each: JsonObject) => ({
    name: withBuilds(stringAt(each, 'image') || stringAt(each, 'image', 'reference')),
    place:
      each.name === 'sidecar' ? (isLate ? ('late sidecar' as const) : ('sidecar' as const)) : place,
  })
  const containers = list('containers').map(toImage('container'))
  return [
    ...containers.filter(({ place }) => place === 'container'),
    ...list('initContainers').map(toImage('init')),
    ...list('volumes')
      .filter(({ image }) => image)
      .map(toImage('volume')),
    ...containers.filter(({ place }) => place !== 'container'),
    ...list('ephemeralContainers').slice(-1).map(toImage('debug')),
  ]
}
