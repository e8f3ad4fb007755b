// The outputs of `audit`, and what it does with the reports that the release left in a cluster.
import { check, checkOutputs, expectCode } from '../harness/checks.mjs'
import { readCsv, readYaml } from '../harness/formats.mjs'
import { findChanged } from '../harness/shape.mjs'
import { countersign, read, words, work } from '../harness/workspace.mjs'
import { findMissing, readStored, startCluster } from './setup.mjs'

const AUDIT = 'audit --config fleet/countersign.yaml'
const LIVE = `${AUDIT} --kubeconfig audited.kubeconfig`

const json = ({ out }) => JSON.parse(out)
const yaml = ({ out }) => readYaml(out)

const asReports = (answer) => yaml(answer).map(dropAddedResults)

/** The release had no result for what an exception exempts, or for the images of an idle workload. */
function dropAddedResults(report) {
  const isAdded = ({ rule, policy }) =>
    rule === 'exception' || (report.scope.name === 'idle' && policy === 'signed')
  const summary = { ...report.summary }
  for (const { result } of report.results.filter(isAdded)) summary[result]--
  return { ...report, summary, results: report.results.filter((each) => !isAdded(each)) }
}

const OUTPUTS = [
  [`${LIVE} -o json`, json],
  [`${LIVE} --cluster prod -o yaml`, (answer) => Object.keys(yaml(answer)[0])],
  [`${LIVE} -o csv`, ({ out }) => readCsv(out)],
  [`${LIVE} -o openreports`, asReports],
  [`${LIVE} -o policyreport`, asReports],
  [`${LIVE} --html audit.html`, () => read(work, 'audit.html').includes('legacy')],
  [`${LIVE} --policies fleet/policies-next -o json`, json],
  [`${LIVE} --policies fleet/policies -o json`, (answer) => json(answer).exitCode],
  [`${AUDIT} -f cluster/workloads.json --policies fleet/policies-next -o json`, json],
  [`${AUDIT} -f cluster/workloads.json -o json`, json],
  [`${AUDIT} --kubeconfig not-there.kubeconfig -o json`, json],
  [`${AUDIT} --cluster nobody`, () => null],
]

export async function checkAudit() {
  const cluster = await startCluster('audited')
  cluster.objects = readStored('workloads')
  await checkOutputs('audit', OUTPUTS, findMissing)

  /** Audits these objects, and returns what is wrong with the exit code, and the reports after it. */
  async function writeReports(api, objects) {
    cluster.objects = objects
    const answer = await countersign(words(`${LIVE} --write-reports ${api}`))
    return [expectCode(answer, 1), cluster.objects.filter(({ kind }) => kind.endsWith('Report'))]
  }

  for (const api of ['openreports', 'policyreport']) {
    await check(`reports: audit takes over the stored ${api}`, async () => {
      const [wrong, reports] = await writeReports(api, readStored('workloads', api))
      const [before, now] = [readStored(api), reports].map(describeReports)
      // The audit adds its other results to a report of the event sink, and marks it as its own.
      for (const [key, report] of Object.entries(before)) {
        if (report.writer !== 'admission' || !(key in now)) continue
        report.writer = 'audit'
        now[key].results = now[key].results.filter((each) => !each.includes(' pass '))
      }
      return [wrong, ...findChanged(before, now)]
    })
  }
  await check(
    'reports: audit updates a stored one, and removes that of a Pod that is gone',
    async () => {
      const objects = readStored('workloads', 'openreports').filter(
        ({ metadata }) => metadata.name !== 'agent',
      )
      objects.find(({ metadata }) => metadata.name === 'lab').metadata.labels.stage = 'test'
      const [wrong, reports] = await writeReports('openreports', objects)
      const [before, now] = [readStored('openreports'), reports].map(describeReports)
      const { results, uid } = now['ClusterReport of Namespace lab'] ?? {}
      return [
        wrong,
        'Report of Pod agent' in now && 'the report of the Pod that is gone stays',
        uid !== before['ClusterReport of Namespace lab'].uid && 'the report of lab is another one',
        !/^namespace-stage pass [^,]*$/.test(results) && `the report of lab says: ${results}`,
      ]
    },
  )
  await check('reports: audit removes the stored ones of the other API', async () => {
    const [wrong, reports] = await writeReports(
      'policyreport',
      readStored('workloads', 'openreports'),
    )
    const list = (all) => Object.keys(describeReports(all)).sort()
    return [wrong, ...findChanged(list(readStored('policyreport')), list(reports))]
  })
}

/** What may not change about reports. A new `resultID` would make Policy Reporter alert again. */
function describeReports(reports) {
  const described = {}
  for (const { kind, scope, metadata, results } of reports.map(dropAddedResults)) {
    const key = `${kind} of ${scope.kind} ${scope.name}`
    described[key in described ? `${key}, again` : key] = {
      name: metadata.name,
      uid: metadata.uid,
      owners: metadata.ownerReferences,
      writer: metadata.labels['countersign.dev/report'],
      results: results
        .map((each) => [each.policy, each.result, each.rule, each.source, each.properties.resultID])
        .map((parts) => parts.join(' '))
        .sort(),
    }
  }
  return described
}
