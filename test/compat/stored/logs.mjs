// What the functions and the controller have logged or reported.
import { json } from '../harness/answers.mjs'
import { expectCode } from '../harness/checks.mjs'
import { readStored } from '../harness/objects.mjs'
import { startCluster } from '../harness/setup.mjs'
import { createComparison, findChanged, findGone } from '../harness/shape.mjs'
import { countersign, locateStored, parseLog, read, words } from '../harness/workspace.mjs'
import { toLoading } from './projects.mjs'

async function report(release, file, flags) {
  const answer = await countersign(['report', locateStored(release, file), ...words(flags)])
  if (answer.code !== 0) throw new Error(expectCode(answer, 0))
  return [parseLog(read(locateStored(release, file))), json(answer)]
}

export const EVENT_LINES = {
  rows: [
    ['0.1.0', 'log.ndjson'],
    ['0.3.0', 'in/log.ndjson'],
  ],
  async open(release, file) {
    const [lines, { results }] = await report(release, file, '-o json')
    const decided = lines.filter(({ event, phase }) => event === 'policy' && phase === 'validate')
    return [decided.length === 0 && 'it has no events', ...createComparison()(decided, results)]
  },
}

export const INVENTORIES = {
  rows: [
    ['0.9.0', 'in/inventory.ndjson'],
    ['0.10.0', 'in/inventory.ndjson'],
  ],
  async open(release, file) {
    const [lines, { images, gaps }] = await report(release, file, '--inventory -o json')
    const describe = ({ namespace, kind, name }, digest) => `${namespace} ${kind} ${name} ${digest}`
    const stored = lines.filter(({ image }) => image).map((line) => describe(line, line.digest))
    const reported = images.flatMap(({ digest, places }) =>
      places.map((each) => describe(each, digest)),
    )
    return [
      stored.length === 0 && 'it has no images',
      ...findGone(stored, reported),
      ...findChanged([], gaps, 'gaps'),
    ]
  },
}

/** A new UID would be a second report, and a new `resultID` would make Policy Reporter alert again. */
const listResults = (objects) =>
  objects
    .filter(({ kind }) => kind.endsWith('Report'))
    .flatMap(({ metadata, results }) =>
      results.map(({ policy, rule, result, source, properties }) =>
        [metadata.name, metadata.uid, policy, rule, result, source, properties.resultID].join(' '),
      ),
    )

export const REPORTS = {
  rows: [
    ['0.3.0', 'openreports'],
    ['0.3.0', 'policyreport'],
  ],
  async open(_, api) {
    const cluster = await startCluster(api, readStored('workloads', api))
    const line = `audit --config ${toLoading('fleet/countersign.yaml')} ${cluster.flags} --write-reports ${api}`
    const answer = await countersign(words(line))
    const count = (objects) => objects.filter(({ kind }) => kind.endsWith('Report')).length
    return [
      expectCode(answer, 1),
      ...findGone(listResults(readStored(api)), listResults(cluster.objects)),
      ...findChanged(count(readStored(api)), count(cluster.objects), 'reports'),
    ]
  },
}
