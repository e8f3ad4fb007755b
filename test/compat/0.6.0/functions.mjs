// What today's functions answer to the release's webhooks, stored workloads and direct invocations.
import path from 'node:path'
import { checkCalls } from '../harness/calls.mjs'
import { check, compareRecorded, expectCode } from '../harness/checks.mjs'
import { createReview } from '../harness/cluster.mjs'
import { parseWarning } from '../harness/formats.mjs'
import { countersign, words, work } from '../harness/workspace.mjs'
import { CONFIG, createPod, createPodOf, decodePatch, findMissing, readSynced } from './setup.mjs'

const OUTCOMES = 'kyverno.io/image-verification-outcomes'
const MANAGERS = 'countersign.dev/digest-managers'
const CHECK_KEY = 'c'.repeat(64)

/** The digest of `shop/web:signed`. */
const DIGEST = 'sha256:8c2e949777bc18061a6af4238dfb19e5abb7e38d6698739e02abab7c3af5b520'

const compare = (name, value) => compareRecorded('functions', name, value, findMissing)
const storedPaths = readSynced()
  .flatMap(({ webhooks = [] }) => webhooks)
  .map(({ clientConfig }) => new URL(clientConfig.url).pathname)

const createCall = (route, object, request) => ({
  to: route.endsWith('mutate') ? 'mutate' : 'validate',
  path: storedPaths.find((each) => each.includes(`/${route}/`)),
  query: 'timeout=25s',
  body: createReview(object, request),
})

function createDeployment(image, annotations) {
  const { metadata, spec } = createPodOf(image)
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { ...metadata, annotations },
    spec: { template: { metadata: { labels: { app: 'web' } }, spec } },
  }
}

const createAs = (fieldManager, object) =>
  createCall('ivpol/mutate', object, { options: { fieldManager } })

/** Helm has supplied a digest, and its tag has since moved to an unsigned image. The update sends only the tag. */
function updateAs(fieldManager) {
  const image = `shop/web:unsigned@${DIGEST}`
  const record = {
    'spec.template.spec.containers[main].image': {
      image: `127.0.0.1:25110/${image}`,
      manager: 'helm',
    },
  }
  const annotations = { [MANAGERS]: JSON.stringify(record) }
  return createCall('ivpol/mutate', createDeployment('shop/web:unsigned', annotations), {
    operation: 'UPDATE',
    oldObject: createDeployment(image, annotations),
    options: { fieldManager },
  })
}

/** The images and the annotations that a patch writes, whether one by one or as a whole. */
function readPatch({ review: { response } }) {
  const patch = decodePatch(response).patch ?? []
  const findAnnotation = (name) =>
    patch
      .map(({ path, value }) => (path.endsWith(name.replace('/', '~1')) ? value : value?.[name]))
      .find(Boolean) ?? null
  return {
    image: patch.find(({ path }) => path.endsWith('/image'))?.value ?? null,
    managers: findAnnotation(MANAGERS),
    outcomes: findAnnotation(OUTCOMES),
  }
}

const readDenial = ({ review: { response } }) => ({
  allowed: response.allowed,
  code: response.status?.code,
  start: response.status?.message.split(':')[0],
})

const readWarnings = ({ review: { response } }) =>
  response.warnings.filter((each) => each.startsWith('countersign ')).map(parseWarning)

/** The IDs of what is trusted have to stay, but the hashes in the description may change. */
const readTrusted = ({ trusted, description }) => ({
  trusted: trusted.map(({ id }) => id),
  description: {
    ...description,
    clusters: description.clusters.map((each) => ({ ...each, webhooks: typeof each.webhooks })),
    variables: Object.keys(description.variables),
  },
})

const callWorker = (key) => ({
  to: 'worker',
  path: '/v1/check',
  headers: { authorization: `Bearer ${key}` },
  bindings: { COUNTERSIGN_CHECK_KEY: CHECK_KEY },
  body: { countersign: 'trusted' },
})

const unreachable = createPod('web', {
  containers: [{ name: 'main', image: `127.0.0.1:25119/shop/web@${DIGEST}` }],
})

/** By name: a call, and what is kept of its answer. */
const CALLS = {
  ...Object.fromEntries(
    ['ivpol/mutate', 'ivpol/validate', 'vpol/validate'].map((route) => [
      `stored webhook ${route}`,
      [createCall(route, createPod('countersign-sync-probe'), { dryRun: true }), readWarnings],
    ]),
  ),
  'a workload stays as it was written': [
    createAs('helm', createDeployment('shop/web:signed')),
    readPatch,
  ],
  'an annotation has a workload pinned': [
    createAs('helm', createDeployment('shop/web:signed', { 'countersign.dev/pin': 'workloads' })),
    readPatch,
  ],
  'the manager that supplies a digest is recorded': [
    createAs('helm', createDeployment(`shop/web:signed@${DIGEST}`)),
    readPatch,
  ],
  'the recorded manager takes its digest back': [updateAs('helm'), readPatch],
  'another manager gets the stored digest': [updateAs('argocd-controller'), readPatch],
  'an outage has a summary in the outcomes': [createCall('ivpol/mutate', unreachable), readPatch],
  'an outage is denied with 503': [createCall('ivpol/validate', unreachable), readDenial],
  'an unsigned workload is denied with 403': [
    createCall('ivpol/validate', createDeployment('shop/web:unsigned')),
    readDenial,
  ],
  'a ping': [{ to: 'validate', event: { countersign: 'ping' } }, ({ result }) => result],
  'what a function trusts': [
    { to: 'validate', event: { countersign: 'trusted' } },
    ({ result }) => readTrusted(result),
  ],
  'a Worker answers its check key': [callWorker(CHECK_KEY), ({ review }) => readTrusted(review)],
  'a Worker refuses another key': [
    callWorker('d'.repeat(64)),
    ({ status, body }) => ({ status, body }),
  ],
}

export async function checkFunctions() {
  const built = await countersign(words(`build ${CONFIG} --out exempt/dist`))
  if (built.code !== 0) return check('functions: build', () => [expectCode(built, 0)])
  await checkCalls(path.join(work, 'exempt/dist'), CALLS, compare)
}
