// What `init` writes, what `defaults: "0.7"` means, and the permissions that rbac prints.
import { checkOutputs } from '../harness/checks.mjs'
import { readYaml } from '../harness/formats.mjs'
import { findNewRights, listRights } from '../harness/rights.mjs'
import { findChanged } from '../harness/shape.mjs'
import { addPrograms, read, work } from '../harness/workspace.mjs'
import { CONFIG, findMissing, json, nothing, startCopy, varyConfig, writeFiles } from './setup.mjs'
import { listNamespaces } from './workloads.mjs'

const POLICY = read(work, 'mapped/policies/signed.yaml')

/** By name: a policy folder whose fate depends on `defaults`. */
const FOLDERS = {
  kustomized: {
    'signed.yaml': POLICY,
    'kustomization.yaml': 'resources: [signed.yaml]\n',
    'omitted.yaml': POLICY.replace('name: signed', 'name: omitted'),
  },
  namespaced: { 'signed.yaml': POLICY.replace('name: signed', 'name: signed\n  namespace: shop') },
  'version-dependent': {
    'signed.yaml': `${POLICY}  matchConditions: [{name: one, expression: 1 in object.metadata.labels}]\n`,
  },
}

const readLint = (answer) => ({ errors: json(answer).errors, warnings: json(answer).warnings })

function lintFolder([name, files]) {
  for (const [file, text] of Object.entries(files)) writeFiles({ [`mapped/${name}/${file}`]: text })
  // Without this key, a folder with a kustomization never loaded.
  const keys = 'kustomization.yaml' in files ? '\nignoreOtherKinds: true' : ''
  return [
    varyConfig(name, 'policies: policies', `policies: ${name}${keys}`),
    varyConfig(`${name}-without-defaults`, /^defaults:.*\npolicies:.*/, `policies: ${name}${keys}`),
  ].map((config) => [`lint ${config} -o json`, readLint])
}

/** A URL tells its policies, whether they are on trial, and whether a stale webhook is evaluated. */
export const readWebhooks = ({ out }) =>
  readYaml(out)
    .flatMap(({ webhooks = [] }) => webhooks)
    .map(({ failurePolicy, clientConfig }) => `${failurePolicy} ${clientConfig.url}`)
    .sort()

const readConfig = (file) => readYaml(read(work, file))[0]

const PROJECTS = [
  [
    'init new --local-key --endpoint https://admission.shop.test',
    () => {
      // A later version writes a later value.
      const { defaults, pin } = readConfig('new/countersign.yaml')
      return { defaults: typeof defaults, pin }
    },
  ],
  [
    'init terraform --target terraform',
    () => /hashicorp\/aws"[^}]*\sversion\s*= "/.test(read(work, 'terraform/main.tf')),
  ],
  [`lint ${varyConfig('newer', '"0.7"', '"99.0"')}`, nothing],
]

function addList(name, from, to) {
  const config = varyConfig(name, from, to)
  const readList = () => readConfig(`mapped/${name}.yaml`).clusters[0].replacements
  return [
    `clusters add prod --with replacements --yes --kubeconfig new.kubeconfig ${config}`,
    readList,
  ]
}

export async function checkCommands() {
  await startCopy('new', listNamespaces())
  addPrograms({ tofu: '' })
  const configs = [
    CONFIG,
    varyConfig('without-defaults', /^defaults:.*/, ''),
    varyConfig('on-trial', 'policies: policies', 'policies: on-trial'),
  ]
  const defaults = [
    ...configs.map((config) => [
      `webhooks ${config} --cluster prod --token-placeholder`,
      readWebhooks,
    ]),
    ...Object.entries(FOLDERS).flatMap(lintFolder),
    // Only `deployCheck: stop` refuses a saved plan, which would get traffic unchecked.
    [`deploy ${CONFIG} --target terraform -- saved.plan`, ({ err }) => err.includes('deployCheck')],
    addList('unlisted-without-defaults', /defaults:.*|replacements:.*/g, ''),
    addList('unlisted', /replacements:.*/, ''),
  ]
  await checkOutputs('defaults', defaults, findChanged)
  await checkOutputs('projects', PROJECTS, findMissing)
  const rights = [' --for replacements', ' --for sync', ' --for audit'].map((task) => [
    `rbac ${CONFIG} --cluster prod${task}`,
    listRights,
  ])
  await checkOutputs('rights', rights, findNewRights)
}
