import { existsSync } from 'node:fs'
import path from 'node:path'
import { IS_FULL } from '#test/runner/full.ts'
import { runCelKubernetes, runCelSpec, type SuiteResult } from './cel.ts'
import { runChain } from './chain.ts'
import { runDefaults, runFields } from './kinds.ts'
import { runKyvernoChainsaw } from './kyverno.ts'
import { runKyvernoCli } from './kyverno-cli.ts'
import { runClusterPolicies } from './kyverno-cluster-policies.ts'
import { runKyvernoLibrary } from './kyverno-library.ts'
import { runNotation } from './notation.ts'
import { runPkits } from './pkits.ts'
import { runScanDefaults } from './scan-defaults.ts'
import { runScanFields } from './scan-fields.ts'
import { runScanFixes } from './scan-fixes.ts'
import { runScanLeaks, runScanLibrary, runScanWholeLibrary } from './scan-library.ts'
import { runScanRules, runScanWithheld } from './scan-rules.ts'
import { runSigstoreBundles } from './signatures.ts'
import { runPolicyRules } from './vap.ts'
import { runPolicyLibrary, runWholePolicyLibrary } from './vap-library.ts'
import { runWebhooks } from './webhooks.ts'

// Runs the suites over the recordings in test/cases, and with `--cases DIR` the public suites in that
// folder too, printing one line per suite. Exits 1 on a failure that is not a recorded deviation, on a
// recorded deviation that passes and on an empty suite. Exits 2 if the folder does not exist.
// `--cluster-policies DIR` only migrates and plays the tests in a checkout of Kyverno's policy library.

type Suites = Readonly<Record<string, (casesDir: string) => Promise<SuiteResult>>>

const OWN_CASES = 'test/cases'
const OWN_SUITES: Suites = {
  chain: runChain,
  'vap/live/defaults.json': runDefaults,
  'vap/live/fields.json': runFields,
  'vap/live/cases.jsonl': runPolicyRules,
  'scan: defaults.json': runScanDefaults,
  'scan: cases.jsonl': runScanRules,
  'scan: cluster withheld': runScanWithheld,
}

const PUBLIC_SUITES: Suites = {
  'cel/kubernetes.json': runCelKubernetes,
  'cel/spec.json': runCelSpec,
  'signatures/sigstore-bundles': runSigstoreBundles,
  'signatures/notation': runNotation,
  pkits: runPkits,
  'kyverno/chainsaw': runKyvernoChainsaw,
  'kyverno/cli': runKyvernoCli,
  'kyverno-validating': (cases) => runKyvernoLibrary(cases, 'kyverno-validating'),
  'kyverno-mutating': (cases) => runKyvernoLibrary(cases, 'kyverno-mutating'),
  'kyverno-cluster-policies': (cases) =>
    runClusterPolicies(path.join(cases, 'kyverno-cluster-policies')),
  'kyverno/webhooks': runWebhooks,
  'vap/live/library.jsonl': runPolicyLibrary,
  'vap/live/library-all.jsonl': runWholePolicyLibrary,
  'scan: library.jsonl': runScanLibrary,
  'scan: library-all.jsonl': runScanWholeLibrary,
  'scan: leaks.json': runScanLeaks,
  'scan: fields at fault': runScanFields,
  'scan: fixes': runScanFixes,
}

/** The slowest public suites, which only a full run includes. */
const FULL_ONLY_SUITES = [
  'kyverno-cluster-policies',
  'vap/live/library-all.jsonl',
  'scan: library-all.jsonl',
  'scan: fields at fault',
  'scan: fixes',
]

/** The most failures printed per suite; the totals include all. */
const MAX_PRINTED = 20

const publicCases = getFolder('--cases')
const library = getFolder('--cluster-policies')

let failed = 0
if (library !== undefined) {
  failed += await runAll({ 'kyverno-cluster-policies': runClusterPolicies }, library)
} else {
  failed += await runAll(OWN_SUITES, OWN_CASES)
  if (publicCases === undefined)
    console.log('The public suites did not run: they need --cases DIR.')
  else failed += await runAll(selectPublicSuites(), publicCases)
}
process.exitCode = failed === 0 ? 0 : 1

function selectPublicSuites(): Suites {
  if (IS_FULL) return PUBLIC_SUITES
  console.log(`Left out: ${FULL_ONLY_SUITES.join(', ')}. To run them, set TEST_FULL=1.`)
  const suites = Object.entries(PUBLIC_SUITES)
  return Object.fromEntries(suites.filter(([name]) => !FULL_ONLY_SUITES.includes(name)))
}

/** Runs the suites and returns the number of failures. */
async function runAll(suites: Suites, casesDir: string): Promise<number> {
  let failures = 0
  for (const [name, run] of Object.entries(suites)) {
    const result = await run(casesDir)
    failures += result.failed
    print(name, result)
    if (result.passed + result.failed + result.known > 0) continue
    failures++
    console.error(`${name} has no cases in ${casesDir}`)
  }
  return failures
}

function print(name: string, result: SuiteResult): void {
  const { passed, failed, known, skipped, failures, notes = [] } = result
  console.log(
    `${name.padEnd(28)} ${passed} passed, ${failed} failed, ${known} known deviations, ${skipped} skipped`,
  )
  for (const note of notes) console.log(`  ${note}`)
  for (const { id, expected, got } of failures.slice(0, MAX_PRINTED)) {
    console.log(`  ${id}\n    expected ${expected}\n    got      ${got}`)
  }
}

function getFolder(flag: string): string | undefined {
  const at = process.argv.indexOf(flag)
  const folder = at < 0 ? undefined : process.argv[at + 1]
  if (folder === undefined || existsSync(folder)) return folder
  console.error(`${flag}: there is no folder ${folder}`)
  process.exit(2)
}
