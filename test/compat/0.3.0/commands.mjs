// The exit codes and outputs of the commands that need no cluster.
import { readdirSync } from 'node:fs'
import path from 'node:path'
import { check, checkOutputs, compareRecorded } from '../harness/checks.mjs'
import { readCsv, readYaml } from '../harness/formats.mjs'
import { findNewRights, listRights, readWithoutRules } from '../harness/rights.mjs'
import { read, runModule, work } from '../harness/workspace.mjs'
import { findMissing } from './setup.mjs'

const json = ({ out }) => JSON.parse(out)
const nothing = () => null
const jsonFile = (name) => () => JSON.parse(read(work, name))
const listNames = ({ out }) => readYaml(out).map(({ kind, metadata }) => `${kind} ${metadata.name}`)

/** A later version may check more, so the rules and expressions of policies are left out. */
const readLibrary = ({ out }) =>
  readYaml(out).map(({ kind, metadata: { name, namespace, labels, annotations }, spec, data }) => ({
    kind,
    metadata: { name, namespace, labels },
    annotations: Object.entries(annotations ?? {}).filter(([, text]) => !text.includes(' ')),
    spec: kind.endsWith('Binding') ? spec : undefined,
    data,
  }))

const readUrls = ({ out }) =>
  readYaml(out)
    .flatMap(({ webhooks = [] }) => webhooks)
    .map(({ name, clientConfig: { url, service } }) => ({ name, url, service }))

const SCAN = 'scan --no-project --kubernetes 1.34'
const RENDER = `${SCAN} --render --library builtin:baseline`
const FULL = '--config full/countersign.yaml'
const RBAC = ['', ' --for events', ' --for pull-secrets'].map(
  (task) => `rbac ${FULL} --cluster prod${task}`,
)
const ARN = 'arn:aws:acm:eu-central-1:111122223333:certificate/12345678-1234-1234-1234-123456789012'

const OUTPUTS = {
  library: [
    ['library', ({ out }) => [...new Set(out.match(/baseline|restricted|good-practices/g))]],
    ['library baseline', listNames],
    ['library restricted --action Deny --exclude-namespace lab --skip PSB-01', readLibrary],
    [
      'library good-practices --namespace shop --no-safe-selectors --param allowedRegistries=ghcr.io/shop --param requiredLabels=team --param clusterAdmins=User:alice',
      readLibrary,
    ],
    ['library nothing', nothing],
    [
      `${SCAN} repo/base/pod.yaml --library builtin:restricted --library builtin:good-practices -o json`,
      (answer) => json(answer).summary,
    ],
  ],
  scan: [
    [
      `${RENDER} repo -o json`,
      (answer) => json(answer).objects.map(({ findings: _, ...object }) => object),
    ],
    [`${RENDER} repo --write-baseline written.json`, jsonFile('written.json')],
    // The stored baseline has the finding for staging only.
    [`${RENDER} repo/staging --baseline baseline.json`, nothing],
    [`${RENDER} repo/production --baseline baseline.json`, nothing],
    [`${SCAN} --library builtin:baseline repo/staging -o json`, (answer) => json(answer).counts],
    [`${SCAN} repo/base/pod.yaml -p fleet/policies-next -o json`, json],
  ],
  webhooks: [
    ['webhooks --config fleet/countersign.yaml --cluster prod --token-placeholder', readUrls],
    ['webhooks --config bundle/published.yaml --cluster prod --token-placeholder', readUrls],
    [`webhooks ${FULL} --cluster prod --token-placeholder`, readUrls],
    [`webhooks ${FULL} --cluster edge --token-placeholder`, readUrls],
  ],
  projects: [
    [`lint ${FULL} -o json`, (answer) => json(answer).policies],
    [`build ${FULL} --out full/dist`, jsonFile('full/dist/requirements.json')],
    [`build ${FULL} --target cloudflare --out full/worker`, nothing],
    ['bundle --config bundle/countersign.yaml --check bundle/policies.json -o json', json],
    ...RBAC.map((line) => [line, readWithoutRules]),
    [
      'chart-values --config fleet/countersign.yaml',
      ({ out }) => Object.entries(readYaml(out)[0]).map(([key, value]) => [key, typeof value]),
    ],
    [
      `init new --target terraform --endpoint https://admission.shop.test --certificate-arn ${ARN} --package git+https://example.com/countersign.git#${'0'.repeat(40)}`,
      () => readdirSync(path.join(work, 'new')),
    ],
    ['report log.ndjson -f json', json],
    ['report log.ndjson -f policyreport', ({ out }) => readYaml(out)],
    [
      'report log.ndjson -f sarif',
      (answer) => json(answer).runs[0].results.map(({ ruleId }) => ruleId),
    ],
    ['report log.ndjson -f csv', ({ out }) => readCsv(out)],
  ],
}

export async function checkCommands() {
  for (const [file, rows] of Object.entries(OUTPUTS)) await checkOutputs(file, rows, findMissing)
  await checkOutputs(
    'rights',
    RBAC.map((line) => [line, listRights]),
    findNewRights,
  )
  await check('module: it runs ValidatingPolicies', async () =>
    compareRecorded('projects', 'module', await runModule(), findMissing),
  )
}
