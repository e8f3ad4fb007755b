// The built-in library has its lists in its policies, and needs no ConfigMap.
import { REGISTRY } from '../0.7.0/workloads.mjs'
import { checkOutputs } from '../harness/checks.mjs'
import { readYaml } from '../harness/formats.mjs'
import { findChanged } from '../harness/shape.mjs'
import { createPods, json, writeObjects } from './setup.mjs'

const WITH_LISTS = ['GP-01', 'GP-10', 'GP-12']
const LISTS = `--param allowedRegistries=${REGISTRY}/shop --param requiredLabels=team --param clusterAdmins=User:alice`

function createDeployment(name, image, labels) {
  const [{ metadata, spec }] = createPods({ [name]: [image] })
  const matchLabels = { app: name }
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { ...metadata, labels },
    spec: { selector: { matchLabels }, template: { metadata: { labels: matchLabels }, spec } },
  }
}

function createAdminBinding(name) {
  const apiGroup = 'rbac.authorization.k8s.io'
  return {
    apiVersion: `${apiGroup}/v1`,
    kind: 'ClusterRoleBinding',
    metadata: { name },
    roleRef: { apiGroup, kind: 'ClusterRole', name: 'cluster-admin' },
    subjects: [{ apiGroup, kind: 'User', name }],
  }
}

/** Saves only the controls that have a list, since a later version may check more. */
function saveLibrary({ out }) {
  const objects = readYaml(out)
  const policies = objects.filter(
    ({ kind, metadata }) =>
      kind === 'ValidatingAdmissionPolicy' && WITH_LISTS.includes(metadata.labels.controlId),
  )
  const bindings = objects.filter(({ spec }) =>
    policies.some(({ metadata }) => metadata.name === spec?.policyName),
  )
  writeObjects('library.json', [...policies, ...bindings])
  return {
    kinds: [...new Set(objects.map(({ kind }) => kind))].sort(),
    hasParams: objects.some(({ spec }) => spec?.paramKind || spec?.paramRef),
  }
}

export async function checkLibrary() {
  await checkOutputs(
    'library',
    [[`library good-practices --action Deny ${LISTS}`, saveLibrary]],
    findChanged,
  )
  const file = writeObjects('practices.json', [
    createDeployment('good', 'shop/web:1', { team: 'web' }),
    createDeployment('of-another-registry', 'acme/app:1', { team: 'web' }),
    createDeployment('without-the-label', 'shop/web:1', {}),
    ...['alice', 'bob'].map(createAdminBinding),
  ])
  const row = [
    `simulate -f ${file} --existing library.json --no-project --no-controllers --kubernetes 1.37 -o json`,
    (answer) => json(answer).requests.map(({ title, verdict }) => `${title}: ${verdict}`),
  ]
  await checkOutputs('library-verdicts', [row], findChanged)
}
