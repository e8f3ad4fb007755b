// The Kubernetes objects that the checks send, or put into a cluster.
import { BAD, GOOD, pin, REGISTRY } from './images.mjs'
import { locateStored, read, writeFiles } from './workspace.mjs'

export const readItems = (release, file) =>
  JSON.parse(read(locateStored(release, 'in', file))).items

/** The objects that a real API server held after 0.3.0 had synced and audited it. */
export const readStored = (...names) =>
  names.flatMap((name) => readItems('0.3.0', `cluster/${name}.json`))

export const listNamespaces = () =>
  readStored('workloads').filter(({ kind }) => kind === 'Namespace')

/** Returns the file's name. */
export function writeObjects(file, items) {
  writeFiles({ [file]: JSON.stringify({ apiVersion: 'v1', kind: 'List', items }) })
  return file
}

export const createPod = (name, spec, namespace = 'shop') => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, namespace },
  spec: { containers: [{ name: 'main', image: 'registry.example.com/web:1' }], ...spec },
})

/** Has a container for each of these images of the registry. */
export const createSpec = (...images) => ({
  containers: images.map((image, index) => ({ name: `c${index}`, image: `${REGISTRY}/${image}` })),
})

export const createPodOf = (image, name = 'web', namespace = 'shop') =>
  createPod(name, createSpec(image), namespace)

/** `pods` has, by name, an image of the registry and a namespace other than `shop`. */
export const createPods = (pods) =>
  Object.entries(pods).map(([name, [image, namespace]]) => createPodOf(image, name, namespace))

export const createDeployment = ({ metadata, spec }, more) => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata,
  spec: { template: { metadata: { labels: { app: 'web' } }, spec }, ...more },
})

const KIND = { apiVersion: 'apps/v1', kind: 'ReplicaSet' }
const creationTimestamp = '2026-12-27T04:50:00Z'

/**
 * A ReplicaSet and its running Pod. `template` is the image as the ReplicaSet names it, and `imageID`
 * is what the Pod's node reports.
 */
export function createWorkload(name, image, more = {}) {
  const { template = image, imageID, namespace = 'shop' } = more
  const uid = `${Buffer.from(name).toString('hex').padEnd(8, '0').slice(-8)}-3c1e-4b7a-9d55-0c6e1f2a3b4c`
  const labels = { app: name, ...more.labels }
  const ownerReferences = [{ ...KIND, name, uid, controller: true }]
  const containerStatuses = imageID && [{ name: 'c0', imageID, state: { running: {} } }]
  return [
    {
      ...KIND,
      metadata: { name, namespace, uid, creationTimestamp },
      spec: {
        replicas: 1,
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec: createSpec(template) },
      },
    },
    {
      ...createPodOf(image),
      metadata: { name, namespace, labels, ownerReferences, creationTimestamp },
      status: { phase: 'Running', containerStatuses },
    },
  ]
}

/** The Pod that the ReplicaSet of a workload sends next. */
export const toNextPod = ([, { status: _, ...pod }]) => pod

/** The workload of one of the `GOOD` or `BAD` images. Only the template of a good one names a tag. */
export const createNamedWorkload = (name) =>
  createWorkload(name, pin(GOOD[name] ?? BAD[name]), { template: GOOD[name] })

/** The namespaces, and such a workload for each name. */
export const listRunning = (names) => [...listNamespaces(), ...names.flatMap(createNamedWorkload)]

export const findObject = ({ objects }, kind, name) =>
  objects.find((each) => each.kind === kind && each.metadata.name === name)

/** Everything in a cluster but its namespaces and workloads. */
export const listInstalled = ({ objects }) =>
  objects.filter(({ apiVersion }) => /^(rbac|admissionregistration)\./.test(apiVersion))

export const listWebhooks = (objects) => objects.flatMap(({ webhooks = [] }) => webhooks)

/** Each entry of the verified list or of the digest map, as `GROUP HASH NAME VERB`. */
export const listEntries = (objects, role = 'countersign-verified') =>
  (findObject({ objects }, 'ClusterRole', role)?.rules ?? [])
    .flatMap(({ apiGroups, resources, verbs, resourceNames }) =>
      resourceNames.flatMap((name) =>
        verbs.map((verb) => `${apiGroups} ${resources} ${name} ${verb}`),
      ),
    )
    .sort()
