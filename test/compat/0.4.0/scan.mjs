// Scans of releases, with the baseline and the chart cache that the release wrote.
import { cpSync } from 'node:fs'
import path from 'node:path'
import { checkOutputs } from '../harness/checks.mjs'
import { read, scratch, work } from '../harness/workspace.mjs'
import { findMissing, json } from './setup.mjs'

const SCAN = 'scan --no-project --kubernetes 1.34 -o json'
const JUDGE = `${SCAN} -p no-host-network.yaml`
const MUTATE = `${SCAN} pod.yaml -p mutating/policies/policies.yaml`

function readVerdicts(answer) {
  const { counts, coverage, objects } = json(answer)
  return {
    counts,
    coverage,
    objects: objects.map(({ kind, namespace, verdict, notJudged, renderedFrom }) => ({
      kind,
      namespace,
      verdict,
      notJudged,
      renderedFrom,
    })),
  }
}

const OUTPUTS = [
  [`${JUDGE} gitops`, readVerdicts],
  [`${JUDGE} gitops --render`, json],
  [
    `${JUDGE} gitops --render --write-baseline written.json`,
    () => JSON.parse(read(work, 'written.json')),
  ],
  // The stored baseline was written before the release `later` was added.
  [`${JUDGE} gitops --render --baseline releases-baseline.json`, readVerdicts],
  // Nothing answers at that host, so a chart can only come from the cache.
  [`${JUDGE} remote --render`, readVerdicts],
  [`${JUDGE} remote --render --chart-host 127.0.0.1:25114`, readVerdicts],
  [MUTATE, readVerdicts],
  [`${MUTATE} --skip-kind MutatingPolicy`, readVerdicts],
]

export function checkScan() {
  // A cache inside the scanned repository would not be read.
  cpSync(path.join(work, 'chart-cache'), path.join(scratch, '.cache/countersign/charts'), {
    recursive: true,
  })
  return checkOutputs('scan', OUTPUTS, findMissing)
}
