// The exit codes and outputs of the commands that need no cluster.
import { check, checkOutputs, compareRecorded } from '../harness/checks.mjs'
import { readCsv, readYaml } from '../harness/formats.mjs'
import { findNewRights, listRights, readWithoutRules } from '../harness/rights.mjs'
import { read, runModule, work } from '../harness/workspace.mjs'
import { findMissing, json, listFiles, nothing } from './setup.mjs'

const LOGINS = '--config logins/countersign.yaml'
const AUDIT = 'audit --config fleet/countersign.yaml -f cluster/workloads.json'
const PLATFORMS = ['aks', 'aks-automatic', 'eks', 'gke', 'gke-autopilot', 'openshift', 'rancher']
const RBAC = [
  ...['', ' --for events', ' --for api', ' --for pull-secrets'].flatMap((task) =>
    ['eks', 'rancher'].map((cluster) => `rbac ${LOGINS} --cluster ${cluster}${task}`),
  ),
  `rbac ${LOGINS} --cluster eks --for audit --name countersign-ci`,
  'rbac --config logins/files.yaml --cluster prod --service-account countersign/controller',
]

const listWebhooks = ({ out }) => readYaml(out).flatMap(({ webhooks = [] }) => webhooks)

/** The API server calls mutating webhooks in order, so each has its place as a member. */
const readWebhooks = (answer) =>
  listWebhooks(answer).map(({ matchConditions: _, clientConfig, ...webhook }, place) => ({
    ...webhook,
    url: clientConfig.url,
    place: clientConfig.url.includes('mpol/') ? place : undefined,
  }))

const OUTPUTS = {
  webhooks: [
    [
      'webhooks --config mutating/countersign.yaml --cluster prod --token-placeholder',
      readWebhooks,
    ],
    ...PLATFORMS.map((name) => [
      `webhooks ${LOGINS} --cluster ${name} --token-placeholder`,
      (answer) => listWebhooks(answer)[0].namespaceSelector,
    ]),
  ],
  audit: [
    [`${AUDIT} --signers -o json`, json],
    [`${AUDIT} -o json`, json],
    [`${AUDIT} -o csv`, ({ out }) => readCsv(out)],
  ],
  projects: [
    [`lint ${LOGINS}`, nothing],
    ['lint --config logins/files.yaml', nothing],
    ['lint --config mutating/countersign.yaml -o json', (answer) => json(answer).policies],
    [
      `build ${LOGINS} --out logins/dist`,
      () => JSON.parse(read(work, 'logins/dist/requirements.json')),
    ],
    ['bundle --config mutating/following.yaml --inspect mutating/policies.json -o json', json],
    [
      'init example --example cache',
      () => listFiles('example').filter((name) => !name.includes('blobs')),
    ],
    [
      'init images --local-key --images 111122223333.dkr.ecr.eu-west-1.amazonaws.com/shop/*',
      () => ({
        files: listFiles('images'),
        registries: readYaml(read(work, 'images/countersign.yaml'))[0].registries,
        images: readYaml(read(work, 'images/policies/signed-images.yaml'))[0].spec
          .matchImageReferences,
      }),
    ],
    ...RBAC.map((line) => [line, readWithoutRules]),
    // These platforms refuse a write to kube-system, so no object may be added there.
    ...['gke-autopilot', 'aks-automatic'].map((name) => [
      `rbac ${LOGINS} --cluster ${name} --for events`,
      ({ out }) => out.includes('kube-system'),
    ]),
  ],
}

export async function checkCommands() {
  for (const [file, rows] of Object.entries(OUTPUTS)) await checkOutputs(file, rows, findMissing)
  await checkOutputs(
    'rights',
    RBAC.map((line) => [line, listRights]),
    findNewRights,
  )
  await check('module: it runs MutatingPolicies, and tells the coverage', async () =>
    compareRecorded('projects', 'module', await runModule(), findMissing),
  )
}
