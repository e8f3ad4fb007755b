import type { Random } from '#test/generator/random.ts'
import { generatePods } from '../generated-pods.ts'
import type { KubeObject } from '../objects.ts'
import { NAMESPACE } from './samples.ts'

export const MADE_UP = { apiVersion: 'example.com/v1', kind: 'Nothing', name: 'a', uid: 'a' }
export const OWNERS = [{ ...MADE_UP, controller: true }]

const FINALIZERS = ['example.com/a', 'example.com/b']

const COLLECTIONS: Readonly<Record<string, string>> = {
  Pod: `/api/v1/namespaces/${NAMESPACE}/pods`,
  ReplicaSet: `/apis/apps/v1/namespaces/${NAMESPACE}/replicasets`,
  Job: `/apis/batch/v1/namespaces/${NAMESPACE}/jobs`,
}

export const getCollection = ({ kind }: KubeObject) => COLLECTIONS[kind]!

type Template = Pick<KubeObject, 'metadata' | 'spec'>

/** Draws a Pod, a ReplicaSet or a Job. Half of them are made of one of `pods`, if there are any. */
export function drawObject(random: Random, pods: readonly Template[]): KubeObject {
  const isGiven = pods.length > 0 && random.chance(0.5)
  const template = isGiven ? structuredClone(random.pick(pods)) : drawTemplate(random)
  const { annotations = {} } = template.metadata
  const labels = { ...template.metadata.labels, ...drawLabels(random), app: 'web' }
  const kind = random.pick(['Pod', 'Pod', 'ReplicaSet', 'Job'])
  const metadata = {
    ...random.pick([{ name: 'web' }, { name: 'legacy' }, { generateName: 'legacy-' }]),
    ownerReferences: random.chance(0.9) ? OWNERS : random.pick([[], [MADE_UP]]),
    finalizers: random.chance(0.5) ? FINALIZERS : [],
    ...(random.chance(0.2) && { creationTimestamp: '2020-06-01T09:00:00Z' }),
  }
  if (kind === 'Pod') {
    const spec = { ...template.spec, serviceAccountName: 'default' }
    return { apiVersion: 'v1', kind, metadata: { ...metadata, labels, annotations }, spec }
  }
  // Without its service account, no Pod of a workload gets as far as the webhooks.
  const restartPolicy = kind === 'Job' ? 'Never' : 'Always'
  const spec = { ...template.spec, serviceAccountName: 'missing', restartPolicy }
  const own =
    kind === 'Job'
      ? { suspend: true, backoffLimit: random.below(6) }
      : { replicas: 1, selector: { matchLabels: { app: 'web' } } }
  return {
    apiVersion: kind === 'Job' ? 'batch/v1' : 'apps/v1',
    kind,
    metadata: { ...metadata, labels: { ...drawLabels(random), app: 'web' } },
    spec: { ...own, template: { metadata: { labels, annotations }, spec } },
  }
}

function drawLabels(random: Random): Record<string, string> {
  return {
    ...(random.chance(0.7) && { tier: random.pick(['web', 'web', 'db']) }),
    ...(random.chance(0.6) && { team: random.pick(['shop', 'bank']) }),
  }
}

function drawTemplate(random: Random): Template {
  const { metadata, spec } = generatePods(random.below(1e9), 1)[0]!
  if (random.chance(0.3)) metadata.annotations['example.com/a'] = random.pick(['yes', 'no'])
  const containers = spec.containers.map((container) => {
    const image = random.pick(['app:1', 'app:1', 'app:latest', 'registry.example/web:beta'])
    const amounts = { cpu: random.pick(['1', '2']), memory: '1Gi' }
    const resources = random.chance(0.5) ? { limits: amounts, requests: amounts } : {}
    return { ...container, image, resources }
  })
  const initContainers = spec.initContainers.map((each) => ({ ...each, image: 'app:1' }))
  return { metadata, spec: { ...spec, containers, initContainers } }
}

/** Draws a merge patch of one or two changes. Some do not apply to the object, and change nothing. */
export function drawPatch(random: Random, { kind, spec }: KubeObject): object {
  const ofMetadata = [
    { finalizers: ['example.com/b'] },
    { finalizers: null },
    { finalizers: [...FINALIZERS, 'example.com/c'] },
    { labels: { tier: random.pick(['web', 'db', null]) } },
    { labels: { team: random.pick(['shop', 'bank', null]) } },
    { labels: { other: 'a' } },
    { annotations: { 'example.com/a': random.pick(['yes', null]) } },
    { annotations: { 'deployment.kubernetes.io/revision': '2' } },
    { ownerReferences: random.pick([OWNERS, null]) },
  ]
  const image = random.pick(['app:1', 'app:2', 'app:latest'])
  const containers = (spec.template?.spec ?? spec).containers!.map((each) => ({
    ...each,
    image,
  }))
  const ofSpec: Record<string, object[]> = {
    Pod: [{ containers }, { activeDeadlineSeconds: 60 }],
    ReplicaSet: [{ replicas: 0 }, { replicas: 2 }, { template: { spec: { containers } } }],
    Job: [{ parallelism: 2 }, { backoffLimit: random.below(6) }],
  }
  const parts = random.pick([['metadata'], ['metadata'], ['spec'], ['metadata', 'spec']])
  return {
    ...(parts.includes('metadata') && { metadata: random.pick<object>(ofMetadata) }),
    ...(parts.includes('spec') && { spec: random.pick(ofSpec[kind]!) }),
  }
}
