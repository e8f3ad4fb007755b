// What today's functions answer to the release's webhooks, checks and direct invocations.
import path from 'node:path'
import { checkCalls } from '../harness/calls.mjs'
import { check, compareRecorded, expectCode } from '../harness/checks.mjs'
import { createReview } from '../harness/cluster.mjs'
import { parseWarning } from '../harness/formats.mjs'
import { countersign, parseLog, read, words, work } from '../harness/workspace.mjs'
import {
  CONFIG,
  cluster,
  createPod,
  createPodOf,
  decodePatch,
  findMissing,
  listWorkloads,
  readSynced,
  TOKEN,
} from './setup.mjs'

const OUTCOMES = 'kyverno.io/image-verification-outcomes'
const WORKER_VERSION = '11111111-2222-4333-8444-555555555555'

const compare = (name, value) => compareRecorded('functions', name, value, findMissing)
const storedPaths = readSynced('webhooks')
  .flatMap(({ webhooks }) => webhooks)
  .map(({ clientConfig }) => new URL(clientConfig.url).pathname)
const findPath = (route) => storedPaths.find((each) => each.includes(`/${route}/`))

const createCall = (path, object, request) => ({
  to: path.includes('/mutate/') ? 'mutate' : 'validate',
  path,
  query: 'timeout=25s',
  body: createReview(object, request),
})

const probe = createPod('countersign-sync-probe')
const unsigned = createPodOf('shop/web:unsigned')
const partner = createPodOf('google/web:latest')
const template = { metadata: { labels: { app: 'web' } }, spec: partner.spec }
const deployment = { ...partner, apiVersion: 'apps/v1', kind: 'Deployment', spec: { template } }

function createCheckPod(pod) {
  const question = JSON.stringify({ pod, namespaceLabels: {}, keys: true })
  const annotations = { 'countersign.dev/check': question }
  return { ...probe, metadata: { ...probe.metadata, annotations } }
}

const readWarnings = (warnings = []) =>
  warnings.filter((each) => each.startsWith('countersign ')).map(parseWarning)

function readProbe({ review: { response } }) {
  const isStale = 'image-policy-stale-webhook' in (response.auditAnnotations ?? {})
  return { told: readWarnings(response.warnings), isStale }
}

function readVerdict({ review: { response }, log }) {
  const { allowed, status, warnings = [], patch } = decodePatch(response)
  const { verdict, cause } = log.find(({ event }) => event === 'decision')
  const written = patch?.map(({ value }) => value?.[OUTCOMES] ?? value) ?? []
  return {
    allowed,
    code: status?.code,
    verdict,
    cause,
    isWarned: allowed && warnings.length > 0,
    isPinned: patch?.some((each) => each.path.endsWith('/image')) ?? false,
    outcomes: written.find((each) => String(each).startsWith('{"')),
  }
}

/** The name of a trusted key is for people, and its ID has to stay. */
function readInvocation({ result: { warnings, trusted, ...result } }) {
  return {
    ...result,
    warnings: warnings && readWarnings(warnings.split('\n')),
    trusted: trusted?.map(({ id, name }) => ({ id, name: typeof name })),
  }
}

const ask = (pod) => ({ countersign: 'check', cluster: 'prod', pod: createCheckPod(pod) })

/** By name: a call, and what is kept of its answer. */
const CALLS = {
  ...Object.fromEntries(
    storedPaths.map((each) => [
      `stored webhook ${each.split('/').slice(4, 7).join('/')}`,
      [createCall(each, probe, { dryRun: true }), readProbe],
    ]),
  ),
  'a trial that has ended': [
    createCall(findPath('validate/partner').replace('/partner/', '/signed/'), probe, {
      dryRun: true,
    }),
    readProbe,
  ],
  'a trial pins a Pod': [createCall(findPath('mutate/partner'), partner), readVerdict],
  'a trial pins no workload': [createCall(findPath('mutate/partner'), deployment), readVerdict],
  'a trial warns of an image': [createCall(findPath('validate/partner'), deployment), readVerdict],
  'a trial warns of a Pod': [createCall(findPath('validate/has-team'), partner), readVerdict],
  'a tag that does not exist has its cause': [
    createCall(findPath('mutate/signed'), createPodOf('shop/web:nothing')),
    readVerdict,
  ],
  'a digest that does not exist is denied with its cause': [
    createCall(findPath('validate/signed'), createPodOf(`shop/web@sha256:${'0'.repeat(64)}`)),
    readVerdict,
  ],
  'a check by a webhook': [
    createCall(findPath('validate/signed'), createCheckPod(unsigned), { dryRun: true }),
    ({ review: { response } }) => ({
      allowed: response.allowed,
      told: readWarnings(response.warnings),
    }),
  ],
  'a check by a direct invocation': [{ to: 'mutate', event: ask(unsigned) }, readInvocation],
  'what a function trusts': [{ to: 'validate', event: { countersign: 'trusted' } }, readInvocation],
  'a Worker repeats its version': [
    {
      ...createCall(`/v1/prod/${TOKEN}/ivpol/validate`, probe, { dryRun: true }),
      to: 'worker',
      headers: { 'cloudflare-workers-version-overrides': `countersign="${WORKER_VERSION}"` },
      bindings: { COUNTERSIGN_VERSION: { id: WORKER_VERSION } },
    },
    ({ headers }) => headers['countersign-version'],
  ],
  "the controller's metrics for CloudWatch": [
    { to: 'controller', event: { cluster: 'prod' } },
    ({ log }) => log.find(({ event }) => event === 'controller')._aws,
  ],
}

export async function checkFunctions() {
  cluster.objects = [...listWorkloads(), ...readSynced('webhooks', 'list')]
  const built = await countersign(words(`build ${CONFIG} --out listed/dist`))
  if (built.code !== 0) return check('functions: build', () => [expectCode(built, 0)])
  await check('functions: the schedule in requirements.json', () =>
    compare('schedules', JSON.parse(read(work, 'listed/dist/requirements.json')).schedules),
  )
  await checkCalls(path.join(work, 'listed/dist'), CALLS, compare)
  await check('functions: questions to a server', async () => {
    const questions = [{ countersign: 'start' }, { countersign: 'trusted' }, ask(unsigned), {}]
    const input = questions.map((each, id) => `${JSON.stringify({ ...each, id })}\n`).join('')
    const { code, out } = await countersign(
      words(`serve ${CONFIG} --answer-checks --behind-proxy`),
      { input },
    )
    const answers = parseLog(out).map((result) => ({
      ...readInvocation({ result }),
      code: result.code && typeof result.code,
    }))
    return compare('questions', { code, answers })
  })
}
