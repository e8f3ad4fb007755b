// The exit codes and outputs of the commands that need no cluster.
import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { check, checkOutputs, compareRecorded } from '../harness/checks.mjs'
import { readCsv, readYaml } from '../harness/formats.mjs'
import { findNewRights, listRights, readWithoutRules } from '../harness/rights.mjs'
import { read, runModule, work } from '../harness/workspace.mjs'
import { CONFIG, findMissing, json, listFiles, listWorkloads, nothing } from './setup.mjs'

const AUDIT = `audit ${CONFIG} -f workloads.json`
const SCAN = 'scan --no-project --kubernetes 1.34 -o json'
const GAPS = `${SCAN} -p no-host-network.yaml gaps --render`
const MIGRATE = 'migrate --kyverno-version 1.18 -o json old'
const RBAC = ['', ' --for replacements --name countersign-refresh', ' --for sync'].map(
  (task) => `rbac ${CONFIG} --cluster prod${task}`,
)

/** The checks in conditions.mjs try what the conditions match, so their text may change. */
const readWebhooks = ({ out }) =>
  readYaml(out).flatMap(({ metadata, webhooks = [] }) =>
    webhooks.map(({ name, clientConfig, failurePolicy, reinvocationPolicy, matchConditions }) => ({
      configuration: metadata.name,
      name,
      url: clientConfig.url,
      failurePolicy,
      reinvocationPolicy,
      conditions: matchConditions?.map((each) => each.name),
    })),
  )

function readGaps(answer) {
  const { counts, coverage, objects, notices } = json(answer)
  return {
    counts,
    coverage,
    objects: objects.map(({ name, verdict, notJudged, gaps }) => ({
      name,
      verdict,
      notJudged,
      gaps,
    })),
    isNotInBaseline: notices.some(({ type }) => type === 'not-in-baseline'),
  }
}

const readVerdicts = (answer) =>
  Object.fromEntries(json(answer).objects.map(({ name, verdict }) => [name, verdict]))

const OUTPUTS = {
  webhooks: [[`webhooks ${CONFIG} --cluster prod --token-placeholder`, readWebhooks]],
  audit: [
    [`${AUDIT} -o csv`, ({ out }) => readCsv(out)],
    [`${AUDIT} --policies listed/next -o json`, (answer) => json(answer).policies],
    [
      `${AUDIT} --print-policies`,
      ({ out }) => readYaml(out).map(({ kind, spec }) => [kind, spec.validationActions]),
    ],
  ],
  scan: [
    [GAPS, readGaps],
    [`${GAPS} --write-baseline written.json`, () => JSON.parse(read(work, 'written.json'))],
    // The stored baseline was written before the release `later` was added.
    [`${GAPS} --baseline gaps-baseline.json --exclude gaps/later.yaml`, readGaps],
    [`${GAPS} --baseline gaps-baseline.json`, readGaps],
  ],
  migrate: [
    [`${MIGRATE} --validate --out migrated`, json],
    ['lint migrated/policies', () => listFiles('migrated')],
    // A later version may write other expressions, so the policies are compared by what they do.
    [`${SCAN} tagged-pods.yaml -p migrated/policies`, readVerdicts],
    [`${MIGRATE} old-generate.yaml --validate --dry-run`, (answer) => json(answer).rules],
    [`${MIGRATE} --dry-run`, nothing],
  ],
  projects: [
    [`lint ${CONFIG} -o json`, (answer) => json(answer).policies],
    ['bundle --config rewriting/countersign.yaml --check rewriting/policies.json', nothing],
    [
      'init new --local-key',
      () => {
        const [config] = readYaml(read(work, 'new/countersign.yaml'))
        // Every value of `defaults` sets both keys, which test/cli/config/defaults.test.ts checks.
        const selected = config.defaults && { trialUntilDeny: true, deployCheck: 'stop' }
        const { trialUntilDeny, deployCheck } = { ...selected, ...config }
        return { trialUntilDeny, deployCheck }
      },
    ],
    // Applying the role of the list again may not empty it, so it is printed without rules.
    [
      RBAC[1],
      ({ out }) => readYaml(out).filter(({ kind, rules }) => kind === 'ClusterRole' && !rules),
    ],
    ...RBAC.map((line) => [line, readWithoutRules]),
  ],
}

export async function checkCommands() {
  const workloads = { apiVersion: 'v1', kind: 'List', items: listWorkloads() }
  writeFileSync(path.join(work, 'workloads.json'), JSON.stringify(workloads))
  for (const [file, rows] of Object.entries(OUTPUTS)) await checkOutputs(file, rows, findMissing)
  await checkOutputs(
    'rights',
    RBAC.map((line) => [line, listRights]),
    findNewRights,
  )
  await check('module: its exports', async () =>
    compareRecorded('projects', 'module', await runModule(), findMissing),
  )
}
