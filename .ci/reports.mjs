// Reads vitest's JSON reports for .ci/run: node .ci/reports.mjs count|files|failed|slowest|left-out REPORT…
import { readFileSync } from 'node:fs'
import path from 'node:path'

const SLOWEST_FILES = 20

/** Only a variant may be left out, and only if the run is not a full one. */
function getOutcome({ status, tags }) {
  if (status === 'passed' || status === 'failed') return status
  return tags.includes('full') && process.env.TEST_FULL !== '1' ? 'variant' : 'skipped'
}

const [question, ...paths] = process.argv.slice(2)
const reports = paths.map((file) => JSON.parse(readFileSync(file, 'utf8')))
const files = reports
  .flatMap(({ testResults }) => testResults)
  .map(({ name, status, startTime, endTime, assertionResults }) => ({
    name: path.relative('.', name),
    status,
    seconds: (endTime - startTime) / 1000,
    outcomes: assertionResults.map(getOutcome),
  }))
  .sort((a, b) => a.name.localeCompare(b.name))

function count(some, outcome) {
  return some.flatMap(({ outcomes }) => outcomes).filter((each) => each === outcome).length
}

function printRow({ name }, figure, rest = '') {
  console.log(`${name.padEnd(60)} ${figure.toFixed(0).padStart(5)}${rest}`)
}

function printFilesWith(outcome, title) {
  console.log(`${title}: ${count(files, outcome) || 'none'}`)
  for (const file of files.filter(({ outcomes }) => outcomes.includes(outcome)))
    printRow(file, count([file], outcome), ` of ${file.outcomes.length}`)
}

const ANSWERS = {
  count() {
    console.log(['passed', 'failed', 'skipped'].map((each) => count(files, each)).join(' '))
  },
  files() {
    for (const { name } of files) console.log(name)
  },
  // A file also fails without a failed test, if it does not load or one of its hooks throws.
  failed() {
    const bad = process.env.MAY_SKIP ? ['failed'] : ['failed', 'skipped']
    for (const { name, status, outcomes } of files)
      if (status === 'failed' || outcomes.some((each) => bad.includes(each))) console.log(name)
  },
  slowest() {
    const slowest = files.toSorted((a, b) => b.seconds - a.seconds).slice(0, SLOWEST_FILES)
    for (const file of slowest) printRow(file, file.seconds)
  },
  'left-out'() {
    const names = reports.flatMap(({ leftOut }) => leftOut).sort()
    console.log(`Files that only .ci/run --full runs: ${names.length || 'none'}`)
    for (const name of names) console.log(name)
    printFilesWith('variant', 'Variants that only .ci/run --full runs')
    printFilesWith('skipped', 'Skipped tests')
  },
}

ANSWERS[question]()
