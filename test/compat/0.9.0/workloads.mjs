// An image for each way to pass or fail the project's policies, and the workloads that run them.
import { createSpec, listNamespaces, REGISTRY } from '../0.7.0/workloads.mjs'
import { findChanged } from '../harness/shape.mjs'
import { createPod, pin, readVerdicts } from './setup.mjs'

export const GOOD = {
  own: 'shop/web:signed',
  vendor: 'acme/app:1',
  copy: 'copies/acme/app:1',
  attested: 'built/app:attested',
  'both-platforms': 'multi/app:both',
  'of-another-webhook': 'slow/app:1',
  'fresh-scan': 'scanned/app:fresh',
  // This scan is too old 15 hours after the release wrote its list.
  'aging-scan': 'scanned/app:aging',
  'exempt-tag': 'tools/debug:1',
}

export const BAD = {
  stranger: 'stranger/app:signed',
  'second-key': 'acme/app:second-key',
  'forged-copy': 'copies/acme/app:forged',
  'not-attested': 'built/app:plain',
  'one-platform': 'multi/app:one',
  'only-the-index': 'multi/app:index',
  'old-scan': 'scanned/app:old',
  'only-scanned': 'scanned/stranger:fresh',
  revoked: 'tools/debug:revoked',
  blocked: 'acme/app:bad',
  'blocked-under-another-name': 'shop/web:bad',
}

const IMAGES = { ...GOOD, ...BAD }
export const NAMES = Object.keys(IMAGES)

const creationTimestamp = '2026-12-27T04:50:00Z'
const KIND = { apiVersion: 'apps/v1', kind: 'ReplicaSet' }
const getUid = (name) => `${10 + NAMES.indexOf(name)}0f5a52-3c1e-4b7a-9d55-0c6e1f2a3b4c`

/** The Pod that the ReplicaSet of this name sends. */
export const createNextPod = (name, image = IMAGES[name]) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: {
    name,
    namespace: 'shop',
    labels: { app: name },
    ownerReferences: [{ ...KIND, name, uid: getUid(name), controller: true }],
  },
  spec: createSpec(`${REGISTRY}/${image}`),
})

export const createPinnedPod = (name) => createNextPod(name, pin(IMAGES[name]))

/** Without an owner, a Pod reaches no twin, whose short timeout could fire on a busy machine. */
export const createBarePod = (name) => createPod(name, createNextPod(name).spec)

function createWorkload(name) {
  const pod = createPinnedPod(name)
  const { labels, namespace } = pod.metadata
  const template = { metadata: { labels }, spec: (name in GOOD ? createNextPod(name) : pod).spec }
  return [
    {
      ...KIND,
      metadata: { name, namespace, uid: getUid(name), creationTimestamp },
      spec: { replicas: 1, selector: { matchLabels: labels }, template },
    },
    { ...pod, metadata: { ...pod.metadata, creationTimestamp }, status: { phase: 'Running' } },
  ]
}

/** The namespaces, and a ReplicaSet with a running Pod for each name. */
export const listRunning = (names) => [...listNamespaces(), ...names.flatMap(createWorkload)]

/** Reads an answer of `simulate`, in which just these Pods have to get in. */
export const expectAdmitted = (names) => (answer) => {
  const verdicts = readVerdicts(answer)
  const wrong = Object.keys(verdicts).filter(
    (name) => (typeof verdicts[name] === 'object') !== names.includes(name),
  )
  return { verdicts, wrong }
}

/** Also fails under `--record` if `expectAdmitted` has found a wrong verdict. */
export const findWrong = (before, now) => [
  ...(now.kept?.wrong ?? []).map((pod) => `the Pod ${pod} has the wrong verdict`),
  ...findChanged(before, now),
]
