// What today's functions answer to the release's webhooks, and to the mark of its policy.
import path from 'node:path'
import { checkCalls } from '../harness/calls.mjs'
import { check, compareRecorded, expectCode } from '../harness/checks.mjs'
import { createReview } from '../harness/cluster.mjs'
import { parseWarning } from '../harness/formats.mjs'
import { countersign, words, work } from '../harness/workspace.mjs'
import { CONFIG, createPod, decodePatch, findMissing, readSynced } from './setup.mjs'
import { createNextPod, createSpec, DIGEST, MARK, REGISTRY, SIGNED } from './workloads.mjs'

const compare = (name, value) => compareRecorded('functions', name, value, findMissing)

export const createCall = (path, object, request) => ({
  to: path.includes('/mutate') ? 'mutate' : 'validate',
  path,
  query: 'timeout=25s',
  body: createReview(object, request),
})

const createMarkedPod = (image) =>
  createNextPod('tagged', {
    metadata: { annotations: { [MARK]: 'waiting' } },
    spec: createSpec(image),
  })

function createDeployment(image) {
  const record = {
    'spec.template.spec.containers[c0].image': {
      image: `${SIGNED}@${DIGEST}`,
      manager: 'kubectl-set',
    },
  }
  const annotations = { 'countersign.dev/digest-managers': JSON.stringify(record) }
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'web', namespace: 'shop', annotations },
    spec: { template: { metadata: { labels: { app: 'web' } }, spec: createSpec(image) } },
  }
}

function readPatch({ review: { response } }) {
  const patch = decodePatch(response).patch ?? []
  const findValue = (end) => patch.findLast(({ path }) => path.endsWith(end))?.value ?? null
  return {
    allowed: response.allowed,
    image: findValue('/image'),
    // The release's policy reads the mark, so it is no sentence that may be reworded.
    mark: findValue(MARK.replace('/', '~1')),
  }
}

/** The checks of 0.6.0 have the fields that name a build. */
const withoutBuild = ({ version: _version, build: _build, ...fields }) => fields

export const readWarnings = ({ review: { response } }) =>
  (response.warnings ?? [])
    .filter((each) => each.startsWith('countersign '))
    .map(parseWarning)
    .map(withoutBuild)

/** By name: a call, and what is kept of its answer. */
function listCalls() {
  const paths = readSynced()
    .flatMap(({ webhooks = [] }) => webhooks)
    .map(({ name, clientConfig }) => [name, new URL(clientConfig.url).pathname])
  const findPath = (route) => paths.find(([, path]) => path.includes(`/${route}/signed/`))[1]
  const mutate = (...parts) => [createCall(findPath('mutate'), ...parts), readPatch]
  const probe = (path) => [
    createCall(path, createPod('countersign-sync-probe'), { dryRun: true }),
    readWarnings,
  ]
  return {
    ...Object.fromEntries(paths.map(([name, path]) => [`stored webhook ${name}`, probe(path)])),
    'a webhook of other policies is stale': probe(
      findPath('validate').replace(/(?<=\/)\w{12}(?=-\w{12}-)/, '0'.repeat(12)),
    ),
    'the map is not needed': mutate(createMarkedPod(SIGNED)),
    'the map is needed': mutate(createMarkedPod('127.0.0.1:25119/shop/web:signed')),
    'the map is refused': mutate(createMarkedPod(`${REGISTRY}/shop/web:deleted`)),
    'under the defaults, a tag undoes a digest that was set by hand': mutate(
      createDeployment(SIGNED),
      {
        operation: 'UPDATE',
        oldObject: createDeployment(`${SIGNED}@${DIGEST}`),
        options: { fieldManager: 'argocd-controller' },
      },
    ),
  }
}

export async function checkFunctions() {
  const built = await countersign(words(`build ${CONFIG} --out mapped/dist`))
  if (built.code !== 0) return check('functions: build', () => [expectCode(built, 0)])
  await checkCalls(path.join(work, 'mapped/dist'), listCalls(), compare)
}
