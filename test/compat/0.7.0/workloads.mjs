// Workloads that name tags, with an owner of Pods for each form of key in the digest map.
import { readStored } from '../0.6.0/setup.mjs'

export const REGISTRY = '127.0.0.1:25110'
export const SIGNED = `${REGISTRY}/shop/web:signed`
export const EXEMPT = `${REGISTRY}/shop/vendor:1`
export const MOVED = `${REGISTRY}/shop/web:moved`
export const MARK = 'countersign.dev/digest-map'

export const DIGEST = 'sha256:8c2e949777bc18061a6af4238dfb19e5abb7e38d6698739e02abab7c3af5b520'
export const UNSIGNED_DIGEST =
  'sha256:ffb538ce7bf05542bd440dc4f4a001f5d559b06149ef12566016edac6c907d21'

/** By name: the kind of the owner, and the images of its template. */
const OWNERS = {
  pinned: ['ReplicaSet', `${SIGNED}@${DIGEST}`],
  'pinned-and-exempt': ['ReplicaSet', `${SIGNED}@${DIGEST}`, EXEMPT],
  tagged: ['ReplicaSet', SIGNED],
  'tagged-and-exempt': ['ReplicaSet', SIGNED, EXEMPT],
  moved: ['ReplicaSet', MOVED],
  database: ['StatefulSet', SIGNED],
  'nightly-29972520': ['Job', SIGNED],
}

const CREATED = '2026-12-27T04:50:00Z'
const REVISION = 'database-5d4f8'

const getUid = (name) => `${Object.keys(OWNERS).indexOf(name)}d0f5a52-3c1e-4b7a-9d55-0c6e1f2a3b4c`
const getApiVersion = (kind) => (kind === 'Job' ? 'batch/v1' : 'apps/v1')

export const createSpec = (...images) => ({
  containers: images.map((image, index) => ({ name: `c${index}`, image })),
})

/** The Pod that an owner's controller sends. `metadata` and `spec` replace members of those. */
export function createNextPod(name, { owner, metadata, spec } = {}) {
  const [kind, ...images] = OWNERS[name]
  const apiVersion = getApiVersion(kind)
  const revision = kind === 'StatefulSet' && { 'controller-revision-hash': REVISION }
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name: `${name}-0`,
      namespace: 'shop',
      labels: { app: name, ...revision },
      ownerReferences: [{ apiVersion, kind, name, uid: getUid(name), controller: true, ...owner }],
      ...metadata,
    },
    spec: { ...createSpec(...images), ...(kind === 'Job' && { restartPolicy: 'Never' }), ...spec },
  }
}

/** The Pod of `moved` got its digest from the map, in an earlier outage. */
function createRunningPod(name) {
  const annotations = name === 'moved' ? { [MARK]: `used ${MOVED}` } : undefined
  const pod = createNextPod(name, { metadata: { annotations, creationTimestamp: CREATED } })
  for (const each of pod.spec.containers.filter(({ image }) => !image.includes('@')))
    each.image += `@${each.image === EXEMPT ? UNSIGNED_DIGEST : DIGEST}`
  return { ...pod, status: { phase: 'Running' } }
}

function createOwner(name) {
  const [kind] = OWNERS[name]
  const labels = { app: name }
  const template = { metadata: { labels }, spec: createNextPod(name).spec }
  return {
    apiVersion: getApiVersion(kind),
    kind,
    metadata: { name, namespace: 'shop', uid: getUid(name), creationTimestamp: CREATED },
    spec: { ...(kind !== 'Job' && { replicas: 1 }), selector: { matchLabels: labels }, template },
    status: kind === 'StatefulSet' ? { currentRevision: REVISION, updateRevision: REVISION } : {},
  }
}

export const listNamespaces = () =>
  readStored('workloads').filter(({ kind }) => kind === 'Namespace')

/** The namespaces, the owners and their running Pods. */
export const listOwners = () => [
  ...listNamespaces(),
  ...Object.keys(OWNERS).flatMap((name) => [createOwner(name), createRunningPod(name)]),
]
