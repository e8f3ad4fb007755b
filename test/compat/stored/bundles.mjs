// Today's functions have other policies of their own, and enforce all that a stored bundle has.
import path from 'node:path'
import { createCall, json, readPatch } from '../harness/answers.mjs'
import { expectCode } from '../harness/checks.mjs'
import { BAD, GOOD, pin } from '../harness/images.mjs'
import { createDeployment, createPod, createPodOf } from '../harness/objects.mjs'
import { afterHours, serveBundle, TOKEN, toBundleKeys } from '../harness/setup.mjs'
import { findChanged } from '../harness/shape.mjs'
import {
  callFunctions,
  locateStored,
  read,
  runMany,
  words,
  work,
  writeFiles,
} from '../harness/workspace.mjs'
import { FIRST, ofFirstRelease, SECOND_PORT, toLoading } from './projects.mjs'

const onHost = createPod('web', { hostNetwork: true })
const { template } = createDeployment(onHost).spec
const create = (apiVersion, kind, spec) => ({ ...onHost, apiVersion, kind, spec })
const createService = (address) => create('v1', 'Service', { externalIPs: [address] })
const EXEC = {
  operation: 'CONNECT',
  resource: { group: '', version: 'v1', resource: 'pods' },
  subResource: 'exec',
  name: 'web',
  namespace: 'shop',
}

const admits = (scope, ...review) => [{ allowed: true }, `${scope}/validate`, ...review]
const denies = (scope, ...review) => [{ allowed: false, code: 403 }, `${scope}/validate`, ...review]
const changes = (scope, object, ...paths) => [{ allowed: true, paths }, `${scope}/mutate`, object]
const ofImage = (image) => createPod('web', { containers: [{ name: 'main', image }] })

/** By release and name: what the response has to be, the route, the object, and other members of the request. */
const REVIEWS = {
  '0.1.0': {
    'a signed image': admits('ivpol', ofFirstRelease('app-1')),
    'an unsigned image': denies('ivpol', ofFirstRelease('unsigned')),
    'an exception to each policy': admits('ivpol', {
      ...ofFirstRelease('wrong'),
      metadata: { name: 'batch-1', namespace: 'jobs' },
    }),
  },
  '0.2.0': {
    'a missing image': denies(
      'ivpol',
      ofImage(`127.0.0.1:${SECOND_PORT}/shop/web:1@sha256:${'0'.repeat(64)}`),
    ),
  },
  '0.3.0': {
    'a Pod that passes': admits('vpol', createPod('web')),
    'a Pod that fails': denies('vpol', onHost),
    'a namespace without the label': admits('vpol', createPod('web', onHost.spec, 'lab')),
    'a match condition': admits('vpol', onHost, { userInfo: { username: 'installer' } }),
    'an exception': admits('vpol', createPod('agent', onHost.spec)),
    'a Deployment by autogen': denies('vpol', createDeployment(onHost)),
    'a CronJob by autogen': denies(
      'vpol',
      create('batch/v1', 'CronJob', { jobTemplate: { spec: { template } } }),
    ),
    'a custom workload by autogen': denies(
      'vpol',
      create('argoproj.io/v1alpha1', 'Rollout', { template }),
    ),
    'a policy that warns': [
      { allowed: true, isWarned: true },
      'vpol/validate',
      createService('192.0.2.2'),
    ],
    "an exception's value": [
      { allowed: true, isWarned: false },
      'vpol/validate',
      createService('192.0.2.1'),
    ],
    'exec by a label of the namespace': denies(
      'vpol',
      { apiVersion: 'v1', kind: 'PodExecOptions', command: ['sh'] },
      EXEC,
    ),
    'the replicas that a ConfigMap allows': admits(
      'nvpol',
      createDeployment(onHost, { replicas: 3 }),
    ),
    'more replicas': denies('nvpol', createDeployment(onHost, { replicas: 4 })),
    'the latest version of a key in Azure': admits('ivpol', createPodOf(pin('azure/web:latest'))),
    'an earlier one, by all-key-versions': admits('ivpol', createPodOf(pin('azure/web:earlier'))),
    'a disabled one': denies('ivpol', createPodOf(pin('azure/web:disabled'))),
    'the latest version of a key in Google Cloud': admits(
      'ivpol',
      createPodOf(pin('google/web:latest')),
    ),
    'an earlier one': denies('ivpol', createPodOf(pin('google/web:earlier'))),
    'a trusted Notary identity': admits('ivpol', createPodOf(pin('notary/web:release'))),
    'another identity of the same CA': denies('ivpol', createPodOf(pin('notary/web:stranger'))),
  },
  '0.4.0': {
    'an apply configuration and a JSON patch': changes(
      'mpol',
      createPod('web'),
      '/metadata/labels',
      '/spec/automountServiceAccountToken',
    ),
    'a match condition': changes('mpol', createPod('agent'), '/metadata/labels'),
    'a Deployment by autogen': changes(
      'mpol',
      createDeployment(createPod('agent')),
      '/spec/template/metadata/labels/team',
    ),
    'a namespaced policy': changes('nmpol', createPod('web'), '/spec/schedulerName'),
    'another namespace': changes('nmpol', createPod('web', {}, 'lab')),
  },
  '0.5.0': {
    'a rewrite that may end verification': changes(
      'mpol',
      createPodOf('shop/web:unsigned', 'mirror'),
      '/metadata/annotations',
      '/spec/containers/0/image',
    ),
  },
  '0.9.0': Object.fromEntries(
    Object.entries({ ...GOOD, ...BAD }).map(([name, image]) => [
      name,
      (name in GOOD ? admits : denies)('ivpol', createPodOf(pin(image))),
    ]),
  ),
  '0.10.0': {
    'a signed image': admits('ivpol', createPodOf(pin(GOOD.own))),
    'a blocked image': denies('ivpol', createPodOf(pin(BAD.blocked))),
    'an exception in its namespace': admits('ivpol', createPodOf(pin('shop/vendor:1'))),
    'that exception elsewhere': denies('ivpol', createPodOf(pin('shop/vendor:1'), 'web', 'lab')),
    'an exception for every namespace': admits('ivpol', createPodOf('mesh/proxy:1', 'web', 'lab')),
  },
}

/** Writes a copy of a release's config that follows the bundle at this port. */
function follow(release, port) {
  const text = read(work, release, 'countersign.yaml').replace(
    'policies: policies',
    'policies: ../bundle/policies',
  )
  writeFiles({ [`${release}/following.yaml`]: text + toBundleKeys(port) })
  return [`${release}/following.yaml`, port]
}

function readResponse({ review: { response } }) {
  return {
    allowed: response.allowed,
    code: response.status?.code,
    isWarned: response.warnings !== undefined,
    paths: readPatch(response).map(({ path }) => path),
  }
}

/** The deployed config decides whether an exception of the bundle may leave its namespace. */
const FOLLOWS_FIRST = toLoading('0.1.0/config/follow.yaml', ['shop/legacy-builds'])

export const BUNDLES = {
  rows: [
    ['0.1.0', 'bundle/follow.json', FOLLOWS_FIRST, 28001, FIRST],
    ['0.2.0', 'in/server/bundle.json', '0.2.0/server/countersign.yaml', SECOND_PORT],
    // The registry serves this one.
    ['0.3.0', 'in/bundle/policies.json', 'bundle/countersign.yaml'],
    ['0.4.0', 'in/mutating/policies.json', 'mutating/following.yaml', 25113],
    ['0.5.0', 'in/rewriting/policies.json', 'rewriting/following.yaml', 25115],
    ['0.9.0', 'in/vendor-bundle.json', ...follow('0.9.0', 25116)],
    ['0.10.0', 'in/shared-bundle.json', ...follow('0.10.0', 25117)],
  ],
  async open(release, file, config, port, { token = TOKEN, env = afterHours(1).env } = {}) {
    const text = read(locateStored(release, file))
    const { sequence, policies } = JSON.parse(Buffer.from(JSON.parse(text).payload, 'base64'))
    if (port) await serveBundle(port, text)
    const build = `following-${release}`
    const [built, inspected] = await runMany(
      [
        words(`build --config ${config} --out ${build}`),
        [...words(`bundle --config ${config} -o json --inspect`), locateStored(release, file)],
      ],
      afterHours(1),
    )
    if (built.code !== 0) return [expectCode(built, 0)]
    const reviews = Object.entries(REVIEWS[release])
    const calls = reviews.map(([, [, route, ...review]]) =>
      createCall(`/v1/prod/${token}/${route}`, ...review),
    )
    const { answers } = await callFunctions(path.join(work, build), calls, env)
    const loaded = answers[0].log.find(({ event }) => event === 'policy-bundle')
    return [
      expectCode(inspected, 0),
      ...findChanged(
        // The other items are the policies' forms for workloads.
        [...new Set(policies.flatMap(({ name }) => name ?? []))],
        json(inspected).policies.map((key) => key.split('/').at(-1)),
      ),
      loaded?.sequence !== sequence && `the log says ${JSON.stringify(loaded)}`,
      ...reviews.flatMap(([name, [wanted]], index) => {
        const response = readResponse(answers[index])
        const { message = 'no message' } = answers[index].review.response.status ?? {}
        return findChanged({ ...response, ...wanted }, response, name).map(
          (line) => `${line} (${message})`,
        )
      }),
    ]
  },
}
