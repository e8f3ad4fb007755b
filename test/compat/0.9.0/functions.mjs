// What today's functions make of the release's short names, seals and policy bundle.
import path from 'node:path'
import { createCall, readWarnings } from '../0.7.0/functions.mjs'
import { checkCalls } from '../harness/calls.mjs'
import { check, compareRecorded } from '../harness/checks.mjs'
import { Registry } from '../harness/registry.mjs'
import { callFunctions, isRecording, read, routePorts, work } from '../harness/workspace.mjs'
import {
  BUNDLE_KEYS,
  BUNDLE_PORT,
  createPod,
  decodePatch,
  findMissing,
  readSynced,
  run,
  SIGNER,
  storeInput,
  TOKEN,
  varyConfig,
  WITH_CONTROLLER,
  withoutRegistry,
  writeProject,
} from './setup.mjs'
import { createPinnedPod, GOOD, NAMES } from './workloads.mjs'

const BUILD = path.join(work, 'mapped/dist')
const SEALS = 'seals.json'
const BUNDLE = 'vendor-bundle.json'
const SEALED = ['vendor', 'copy', 'attested', 'both-platforms', 'of-another-webhook']

const compare = (name, value) => compareRecorded('functions', name, value, findMissing)

/** This URL names no policies, so all of them apply. */
export const callAll = (phase, pod) => createCall(`/v1/prod/${TOKEN}/ivpol/${phase}`, pod)

/** A twin has the URL of another webhook. */
export const listWebhooks = () =>
  readSynced()
    .flatMap(({ webhooks = [] }) => webhooks)
    .filter(({ name }) => !name.startsWith('twin-'))
    .map(({ name, clientConfig }) => [name, new URL(clientConfig.url).pathname])

const findShortPath = () => listWebhooks().find(([, path]) => /validate.*\.short\./.test(path))[1]

export const probe = (path) => [
  createCall(path, createPod('countersign-sync-probe'), { dryRun: true }),
  (answer) => readWarnings(answer).map((each) => ({ ...each, isStale: each.webhook === 'stale' })),
]

/** Reads a decision. It throws on the other verdict, so that `--record` fails too. */
export const expectAllowed =
  (isAllowed) =>
  ({ review: { response }, log }) => {
    if (response.allowed !== isAllowed) throw new Error(`allowed is ${response.allowed}`)
    const { seal, policies } = log.find(({ event }) => event === 'decision')
    const isStale = 'image-policy-stale-webhook' in (response.auditAnnotations ?? {})
    // As one text, so that a further policy is a difference too.
    const results = policies
      .map(({ policy, status }) => `${policy}=${status}`)
      .sort()
      .join()
    return { isAllowed, seal, results, isStale }
  }

function readControllerRun({ log }) {
  const { exceptionSecondsLeft, _aws } = log.find((line) => 'exceptionSecondsLeft' in line)
  return {
    daysLeft: Math.floor(exceptionSecondsLeft / 86_400),
    metrics: _aws.CloudWatchMetrics,
    inventory: log.find(({ event }) => event === 'inventory-end'),
  }
}

async function checkWebhooks() {
  const vendor = createPinnedPod('vendor')
  const otherHash = findShortPath().replace(/\w{16}(?=\.p)/, '0'.repeat(16))
  const rows = {
    ...Object.fromEntries(
      listWebhooks().map(([name, path]) => [`stored webhook ${name}`, probe(path)]),
    ),
    'the stored short name': [createCall(findShortPath(), vendor), expectAllowed(true)],
    'a short name of other policies': [
      createCall(otherHash, createPinnedPod('blocked')),
      expectAllowed(false),
    ],
    'the description names the block': [
      { to: 'validate', event: { countersign: 'trusted' } },
      ({ result }) =>
        result.description.policies.map(({ key, isBlock = false }) => ({ key, isBlock })),
    ],
    'the controller': [{ to: 'controller', event: { cluster: 'prod' } }, readControllerRun],
  }
  await checkCalls(BUILD, rows, compare)
}

export const readAnnotations = (response) =>
  Object.fromEntries(
    decodePatch(response)
      .patch.filter(({ path }) => path.startsWith('/metadata/annotations/'))
      .map(({ path, value }) => [path.split('/').at(-1).replace('~1', '/'), value]),
  )

async function writeSeals() {
  const calls = SEALED.map((name) => callAll('mutate', createPinnedPod(name)))
  const { answers } = await callFunctions(BUILD, calls)
  const annotations = answers.map(({ review }, index) => [
    SEALED[index],
    readAnnotations(review.response),
  ])
  storeInput(SEALS, `${JSON.stringify(Object.fromEntries(annotations), null, 1)}\n`)
}

/** Without the registry, only the facts in a seal can admit a Pod. */
async function checkSeals() {
  if (isRecording) await writeSeals()
  const stored = JSON.parse(read(work, SEALS))
  const validate = (name, image = name) => {
    const pod = { ...createPinnedPod(name), spec: createPinnedPod(image).spec }
    pod.metadata.annotations = stored[name]
    return [callAll('validate', pod), expectAllowed(image === name)]
  }
  const rows = {
    ...Object.fromEntries(SEALED.map((name) => [`the seal of ${name}`, validate(name)])),
    'the seal of another index': validate('both-platforms', 'one-platform'),
  }
  const [, , body] = stored[SEALED.at(-1)]['countersign.dev/seal'].split('.')
  const COMPAT_NOW = String(JSON.parse(Buffer.from(body, 'base64url')).iat)
  await checkCalls(BUILD, rows, compare, withoutRegistry({ env: { COMPAT_NOW } }).env)
}

async function checkBundle() {
  if (isRecording) {
    await run(
      `bundle ${varyConfig('published', /$/, BUNDLE_KEYS)} --key test.key --sequence 9 --out ${BUNDLE}`,
    )
    storeInput(BUNDLE, read(work, BUNDLE))
  }
  await check('the stored bundle has each new member', () => {
    const { policies } = JSON.parse(atob(JSON.parse(read(work, BUNDLE)).payload))
    return ['like', 'signerAttestations', 'isPerPlatform', 'isBlock'].map(
      (member) => !policies.some((each) => member in each) && `no policy has ${member}`,
    )
  })
  routePorts({
    [BUNDLE_PORT]: await new Registry({ '/policies.json': read(work, BUNDLE) }).start(),
  })
  await run(`build ${writeProject('following', [SIGNER], BUNDLE_KEYS)} --out following`)
  const rows = NAMES.map((name) => [
    `under the bundle, ${name}`,
    [callAll('validate', createPinnedPod(name)), expectAllowed(name in GOOD)],
  ])
  await checkCalls(
    path.join(work, 'following'),
    { ...Object.fromEntries(rows), 'under the bundle, the short name': probe(findShortPath()) },
    compare,
  )
}

/** Throws if a build fails. */
export async function checkFunctions() {
  await run(`build ${WITH_CONTROLLER} --out mapped/dist`)
  await check('functions: scanners find their libraries', () =>
    ['mutate', 'validate', 'controller'].map((name) => {
      const { packages } = JSON.parse(read(BUILD, 'lambda', name, 'package-lock.json'))
      return Object.keys(packages).length < 2 && `the lock file of ${name} has none`
    }),
  )
  await checkWebhooks()
  await checkSeals()
  await checkBundle()
}
