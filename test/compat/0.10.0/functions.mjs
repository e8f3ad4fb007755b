// What today's functions make of the release's webhooks, seals and policy bundle.
import path from 'node:path'
import { REGISTRY, UNSIGNED_DIGEST } from '../0.7.0/workloads.mjs'
import {
  callAll,
  expectAllowed,
  listWebhooks,
  probe,
  readAnnotations,
} from '../0.9.0/functions.mjs'
import { checkCalls } from '../harness/calls.mjs'
import { check, compareRecorded } from '../harness/checks.mjs'
import { Registry } from '../harness/registry.mjs'
import { createComparison } from '../harness/shape.mjs'
import { callFunctions, isRecording, read, routePorts, work } from '../harness/workspace.mjs'
import {
  afterHours,
  BUNDLE_KEYS,
  BUNDLE_PORT,
  createPod,
  createPods,
  pin,
  run,
  SIGNER,
  storeInput,
  varyConfig,
  withoutRegistry,
  writeFiles,
} from './setup.mjs'
import { GOOD } from './workloads.mjs'

const BUILD = path.join(work, 'following')
const SEALS = 'seals.json'
const BUNDLE = 'shared-bundle.json'
const OUTCOMES = 'kyverno.io/image-verification-outcomes'

const findMissing = createComparison({
  varying: /^(config|settings)$/,
  prose: /^countersign\.dev\/summary$/,
})
const compare = (name, value) => compareRecorded('functions', name, value, findMissing)

const EXEMPT = `shop/vendor:1@${UNSIGNED_DIGEST}`
const ADMITTED = {
  signed: [pin(GOOD.own)],
  'exempt-in-its-namespace': [EXEMPT],
  'exempt-everywhere': ['mesh/proxy:1', 'lab'],
}
const CONTAINERS = ['storefront', 'log-shipper']

/** A Pod whose first image is signed, and whose second has this digest. */
const createFailing = (name, digest) =>
  createPod(name, {
    containers: [pin(GOOD.own), `shop/web@${digest}`].map((image, index) => ({
      name: CONTAINERS[index],
      image: `${REGISTRY}/${image}`,
    })),
  })

const UNSIGNED = createFailing('unsigned', UNSIGNED_DIGEST)
const PODS = [
  ...createPods({ ...ADMITTED, 'exempt-elsewhere': [EXEMPT, 'lab'] }),
  UNSIGNED,
  // Validate cannot find this error by itself, so only `countersign.dev/images` names the image.
  createFailing('deleted', `sha256:${'0'.repeat(64)}`),
]

function readControllerRun({ log }) {
  const { audit, auditBlocked, auditExpiring, _aws } = log.find((line) => 'auditBlocked' in line)
  const { blocked, expiring } = audit
  // An alarm finds a metric by its name and dimensions, however the line groups them.
  const metrics = _aws.CloudWatchMetrics.flatMap(({ Dimensions, Metrics }) =>
    Dimensions.flatMap((names) => Metrics.map(({ Name, Unit }) => `${Name}{${names}}:${Unit}`)),
  )
  return { blocked, expiring, auditBlocked, auditExpiring, metrics }
}

function checkAnswers() {
  const rows = {
    ...Object.fromEntries(
      listWebhooks().map(([name, path]) => [`stored webhook ${name}`, probe(path)]),
    ),
    'the outcome of an unsigned image': [
      callAll('mutate', UNSIGNED),
      ({ review }) => JSON.parse(readAnnotations(review.response)[OUTCOMES]).signed,
    ],
    'the controller': [{ to: 'controller', event: { cluster: 'prod' } }, readControllerRun],
  }
  // A slow recording may have signed the bundle at a time that this run has not reached yet.
  return checkCalls(BUILD, rows, compare, afterHours(1).env)
}

async function writeSeals() {
  const { answers } = await callFunctions(
    BUILD,
    PODS.map((pod) => callAll('mutate', pod)),
  )
  const annotations = answers.map(({ review }, index) => [
    PODS[index].metadata.name,
    readAnnotations(review.response),
  ])
  storeInput(SEALS, `${JSON.stringify(Object.fromEntries(annotations), null, 1)}\n`)
}

/** Without the registry, only what mutate has written can admit a Pod, or say which image fails. */
async function checkSeals() {
  if (isRecording) await writeSeals()
  const stored = JSON.parse(read(work, SEALS))
  const rows = PODS.map(({ metadata, ...pod }) => [
    `the seal of ${metadata.name}`,
    [
      callAll('validate', {
        ...pod,
        metadata: { ...metadata, annotations: stored[metadata.name] },
      }),
      (answer) => {
        const { code = 200, message = '' } = answer.review.response.status ?? {}
        const named = CONTAINERS.filter((name) => message.includes(name))
        return {
          ...expectAllowed(metadata.name in ADMITTED)(answer),
          code,
          containers: named.join(),
        }
      },
    ],
  ])
  const [, , body] = stored.deleted['countersign.dev/seal'].split('.')
  const COMPAT_NOW = String(JSON.parse(Buffer.from(body, 'base64url')).iat)
  await checkCalls(
    BUILD,
    Object.fromEntries(rows),
    compare,
    withoutRegistry({ env: { COMPAT_NOW } }).env,
  )
}

/**
 * The functions have their policies only from the stored bundle. Under `onMissing: deny`, which rules
 * out the verified list, validate repeats what mutate has recorded of a failure.
 */
async function buildFollowing() {
  const config = read(work, 'mapped/controller.yaml')
    .replace('outcomes:', '$&\n  onMissing: deny')
    .replace(/ +replacements:.*\n/, '')
    .replace('policies: policies', `policies: following\n${BUNDLE_KEYS}`)
  writeFiles({ 'mapped/following.yaml': config, 'mapped/following/signed.yaml': SIGNER })
  await run(`build --config mapped/following.yaml --out following`)
}

/** Throws if the build fails. */
export async function checkFunctions() {
  if (isRecording) {
    await run(
      `bundle ${varyConfig('published', /$/, BUNDLE_KEYS)} --key test.key --sequence 10 --out ${BUNDLE}`,
    )
    storeInput(BUNDLE, read(work, BUNDLE))
  }
  await check('the stored bundle has each new member', () => [
    !atob(JSON.parse(read(work, BUNDLE)).payload).includes('"onlyIn"') && 'no exception has onlyIn',
  ])
  routePorts({
    [BUNDLE_PORT]: await new Registry({ '/policies.json': read(work, BUNDLE) }).start(),
  })
  await buildFollowing()
  await checkAnswers()
  await checkSeals()
}
