// What the built functions answer on their routes and to direct invocations, on Lambda and on Workers.
import path from 'node:path'
import { createCall, readAnnotations, readPatch } from '../harness/answers.mjs'
import { checkCalls } from '../harness/calls.mjs'
import { check, compareRecorded } from '../harness/checks.mjs'
import { parseWarning } from '../harness/formats.mjs'
import { DIGESTS, GOOD, pin, REGISTRY } from '../harness/images.mjs'
import { createDeployment, createPod, createPodOf, listWebhooks } from '../harness/objects.mjs'
import { CONTROLLER_KEYS, cluster, TOKEN } from '../harness/setup.mjs'
import { createComparison } from '../harness/shape.mjs'
import { countersign, parseLog, run, words, work } from '../harness/workspace.mjs'
import { readSynced, varyConfig } from './setup.mjs'
import { listAudited } from './workloads.mjs'

const CONFIG = varyConfig(
  'functions',
  /$/,
  `${CONTROLLER_KEYS}    imageReview: {policies: [signed]}\n`,
)
const OUTCOMES = 'kyverno.io/image-verification-outcomes'
const MANAGERS = 'countersign.dev/digest-managers'
const CHECK_KEY = 'c'.repeat(64)
const WORKER_VERSION = '11111111-2222-4333-8444-555555555555'

const findMissing = createComparison({
  varying: /^(version|build|config|settings|hash|ms|timeoutMs|deployment|Timestamp|uid|id|\w+Ms)$/,
  // These count what the caches of an instance have saved.
  opaque: /^(checks|calls)$/,
  prose: /^countersign\.dev\/summary$/,
})
const compare = (name, value) => compareRecorded('functions', name, value, findMissing)

const call = (route, ...review) => createCall(`/v1/prod/${TOKEN}/${route}`, ...review)
const onWorker = (each, more) => ({ ...each, to: 'worker', ...more })

const PROBE = createPod('countersign-sync-probe')
const SIGNED = createPodOf(pin(GOOD.own))
const UNSIGNED = createPodOf(pin('shop/web:unsigned'))
const UNREACHABLE = createPod('web', {
  containers: [{ name: 'main', image: `127.0.0.1:25119/shop/web@${DIGESTS[GOOD.own]}` }],
})

const readWarnings = (warnings = []) =>
  warnings.filter((each) => each.startsWith('countersign ')).map(parseWarning)

function readProbe({ review: { response } }) {
  const isStale = 'image-policy-stale-webhook' in (response.auditAnnotations ?? {})
  return { told: readWarnings(response.warnings), isStale }
}

function readMutation({ review: { response } }) {
  const annotations = readAnnotations(response)
  return {
    image: readPatch(response).find((each) => each.path.endsWith('/image'))?.value ?? null,
    annotations: Object.keys(annotations),
    outcomes: annotations[OUTCOMES],
    managers: annotations[MANAGERS],
  }
}

const readReview = ({ review }) => review
const readLogged = ({ review, log }) => ({
  review,
  log: log.filter(({ event }) => /^(decision|policy)$/.test(event)),
})
const readStatus = ({ status }) => status

/** The name of a trusted key is for people, and the hashes in the description may change. */
function readInvocation({ warnings, trusted, description, ...result }) {
  return {
    ...result,
    warnings: warnings && readWarnings(warnings.split('\n')),
    trusted: trusted?.map((each) => each.id),
    policies: description?.policies.map(({ key, isBlock }) => ({ key, isBlock })),
  }
}

function readControllerRun({ log }) {
  const { audit, auditBlocked, auditExpiring, _aws } = log.find((line) => 'auditBlocked' in line)
  // An alarm finds a metric by its name and dimensions, however the line groups them.
  const metrics = _aws.CloudWatchMetrics.flatMap(({ Dimensions, Metrics }) =>
    Dimensions.flatMap((names) => Metrics.map(({ Name, Unit }) => `${Name}{${names}}:${Unit}`)),
  )
  return { audit, auditBlocked, auditExpiring, metrics }
}

function createCheckPod(pod) {
  const question = JSON.stringify({ pod, namespaceLabels: {}, keys: true })
  return {
    ...PROBE,
    metadata: { ...PROBE.metadata, annotations: { 'countersign.dev/check': question } },
  }
}

const CHECK = { countersign: 'check', cluster: 'prod', pod: createCheckPod(UNSIGNED) }
const invoke = (event) => [{ to: 'validate', event }, ({ result }) => readInvocation(result)]

const reviewImage = (image) => ({
  to: 'image-review',
  path: `/v1/prod/${TOKEN}/image-review`,
  body: {
    apiVersion: 'imagepolicy.k8s.io/v1alpha1',
    kind: 'ImageReview',
    spec: { containers: [{ image: `${REGISTRY}/${image}` }], namespace: 'shop' },
  },
})

function createWorkload(image, annotations) {
  const pod = createPodOf(image)
  return createDeployment({ ...pod, metadata: { ...pod.metadata, annotations } })
}

const createAs = (fieldManager, object) => [
  call('ivpol/mutate', object, { options: { fieldManager } }),
  readMutation,
]

/** `kubectl set image` has supplied a digest, and the update sends only the tag. */
function undoDigest() {
  const supplied = { image: `${REGISTRY}/${pin(GOOD.own)}`, manager: 'kubectl-set' }
  const annotations = {
    [MANAGERS]: JSON.stringify({ 'spec.template.spec.containers[c0].image': supplied }),
  }
  return call('ivpol/mutate', createWorkload(GOOD.own, annotations), {
    operation: 'UPDATE',
    oldObject: createWorkload(pin(GOOD.own), annotations),
    options: { fieldManager: 'argocd-controller' },
  })
}

const askWorker = (key) => ({
  to: 'worker',
  path: '/v1/check',
  headers: { authorization: `Bearer ${key}` },
  bindings: { COUNTERSIGN_CHECK_KEY: CHECK_KEY },
  body: { countersign: 'trusted' },
})

/** A twin has the URL of another webhook. */
const STORED = listWebhooks(readSynced())
  .filter(({ name }) => !name.startsWith('twin-'))
  .map(({ name, clientConfig }) => [name, new URL(clientConfig.url).pathname])

const probe = (route) => [createCall(route, PROBE, { dryRun: true }), readProbe]

/** By name: a call, and what is kept of its answer. */
const CALLS = {
  livez: [{ to: 'mutate', method: 'GET', path: '/livez' }, readStatus],
  readyz: [{ to: 'validate', method: 'GET', path: '/readyz' }, readStatus],
  'a wrong token': [createCall(`/v1/prod/${'0'.repeat(40)}/ivpol/validate`, SIGNED), readStatus],
  ...Object.fromEntries(STORED.map(([name, route]) => [`stored webhook ${name}`, probe(route)])),
  'a webhook of other policies': probe(
    STORED[0][1].replace(/(?<=\/)\w{12}(?=-\w{12}-)/, '0'.repeat(12)),
  ),
  ...Object.fromEntries(
    words('nivpol/mutate nivpol/validate nvpol/validate mpol/mutate nmpol/mutate').map((route) => [
      route,
      [call(route, SIGNED), readReview],
    ]),
  ),
  'a tag is pinned and sealed': [call('ivpol/mutate', createPodOf(GOOD.own)), readMutation],
  'the outcome of an unsigned image': [call('ivpol/mutate', UNSIGNED), readMutation],
  'the outcome of an outage': [call('ivpol/mutate', UNREACHABLE), readMutation],
  'a workload stays as it was written': createAs('helm', createWorkload(GOOD.own)),
  'an annotation has a workload pinned': createAs(
    'helm',
    createWorkload(GOOD.own, { 'countersign.dev/pin': 'workloads' }),
  ),
  'the manager that supplies a digest is recorded': createAs('helm', createWorkload(pin(GOOD.own))),
  'a tag undoes a digest that was set by hand': [undoDigest(), readMutation],
  'a signed image is admitted': [call('ivpol/validate', SIGNED), readLogged],
  'an unsigned image is denied': [call('ivpol/validate', UNSIGNED), readLogged],
  'an outage is denied': [call('ivpol/validate', UNREACHABLE), readReview],
  'a trial warns': [call('ivpol/validate', createPodOf(pin('lenient/app:signed'))), readReview],
  'a ValidatingPolicy denies, and explains': [
    { ...call('vpol/validate', createPod('web', { hostNetwork: true })), query: 'explain=true' },
    readReview,
  ],
  'an ImageReview admits': [reviewImage(pin(GOOD.own)), readReview],
  'an ImageReview denies': [reviewImage(pin('shop/web:unsigned')), readReview],
  'a check by a webhook': [call('ivpol/validate', CHECK.pod, { dryRun: true }), readProbe],
  'a check': invoke(CHECK),
  'a ping': invoke({ countersign: 'ping' }),
  'what a function trusts': invoke({ countersign: 'trusted' }),
  'the controller': [{ to: 'controller', event: { cluster: 'prod' } }, readControllerRun],
  'a Worker denies': [onWorker(call('ivpol/validate', UNSIGNED)), readReview],
  'a Worker repeats its version': [
    onWorker(call('ivpol/validate', PROBE, { dryRun: true }), {
      headers: { 'cloudflare-workers-version-overrides': `countersign="${WORKER_VERSION}"` },
      bindings: { COUNTERSIGN_VERSION: { id: WORKER_VERSION } },
    }),
    ({ headers }) => headers['countersign-version'],
  ],
  'a Worker answers its check key': [askWorker(CHECK_KEY), ({ review }) => readInvocation(review)],
  'a Worker refuses another key': [askWorker('d'.repeat(64)), readStatus],
}

export async function checkFunctions() {
  cluster.objects = listAudited()
  await run(`build ${CONFIG} --out mapped/dist`)
  await checkCalls(path.join(work, 'mapped/dist'), CALLS, compare)
  await check('functions: questions to a server', async () => {
    const questions = [{ countersign: 'start' }, { countersign: 'trusted' }, CHECK]
    const input = questions.map((each, id) => `${JSON.stringify({ ...each, id })}\n`).join('')
    const { code, out } = await countersign(
      words(`serve ${CONFIG} --answer-checks --behind-proxy`),
      { input },
    )
    // The `code` of an answer is a hash of the build.
    const answers = parseLog(out).map((each) => ({
      ...readInvocation(each),
      code: typeof each.code,
    }))
    return compare('questions', { code, answers })
  })
}
