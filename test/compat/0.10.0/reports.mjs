// What is new in the output of `audit` and the controller, and what `report` makes of the release's log.
import { REGISTRY } from '../0.7.0/workloads.mjs'
import { checkController, cutTimes, listInventory } from '../0.9.0/reports.mjs'
import { checkOutputs } from '../harness/checks.mjs'
import { readCsv } from '../harness/formats.mjs'
import { createComparison } from '../harness/shape.mjs'
import { read, work } from '../harness/workspace.mjs'
import {
  CONFIG,
  json,
  nothing,
  pin,
  SIGNER,
  writeFiles,
  writeObjects,
  writeProjectWith,
} from './setup.mjs'
import { BAD, createWorkload, listAudited, listRunning, listSearched } from './workloads.mjs'

const INVENTORY = 'inventory.ndjson'

const findMissing = createComparison({
  varying: /^line$/,
  prose: /^(limits|\w+Unread)$/,
  remarks: /^limits$/,
})

/** By service: the records in which it exports these lines. */
const EXPORTS = {
  logpush: (lines) => [{ Logs: lines.map((line) => ({ Level: 'log', Message: [line] })) }],
  google: (lines) => [
    lines
      .map((line) => JSON.parse(line))
      .map(({ time, ...jsonPayload }) => ({ jsonPayload, timestamp: time })),
  ],
  loki: (lines) => [{ data: { result: [{ values: lines.map((line) => ['1', line]) }] } }],
  azure: (lines) => [lines.map((LogMessage) => ({ LogMessage }))],
  elasticsearch: (lines) => [
    { hits: { hits: lines.map((message) => ({ _source: { message } })) } },
  ],
}

const readTimed = ({ out }) => JSON.parse(cutTimes(out))

function listAuditRows() {
  const audit = (config, file, objects) => `audit ${config} -f ${writeObjects(file, objects)}`
  const audited = audit(CONFIG, 'audited.json', listAudited())
  const byHour = writeProjectWith('by-hour', [
    SIGNER.replace('> 0)', '$& && time.now().getHours() < 24'),
  ])
  return [
    [`${audited} -o json`, (answer) => readTimed(answer).clusters[0].workloads],
    [`${audited} -o inventory`, ({ out }) => listInventory({ out: cutTimes(out) })],
    [
      `${audit(byHour, 'by-hour.json', listRunning(['own']))} -o json`,
      (answer) => json(answer).policies,
    ],
    [
      `${audit(CONFIG, 'searched.json', listSearched())} -o json --image ${REGISTRY}/${BAD.blocked}`,
      json,
    ],
    [
      `${audit(CONFIG, 'docker.json', createWorkload('docker', pin('docker/app:1')))} --signers -o json`,
      (answer) => json(answer).owners[0].images[0].signedAttestationManifests,
    ],
  ]
}

function listReportRows() {
  const lines = read(work, INVENTORY).trim().split('\n')
  const report = (file, flags = '-o json') => `report ${file} --inventory ${flags}`
  const write = (name, records) => {
    writeFiles({ [`${name}.ndjson`]: records.map((each) => `${JSON.stringify(each)}\n`).join('') })
    return `${name}.ndjson`
  }
  const readSummary = (answer) => {
    const { images, gaps } = json(answer)
    const sources = images.flatMap(({ places }) => places.map(({ source }) => source))
    // Each is one text, so that a further place or gap is a difference too.
    return { sources: sources.sort().join(), gaps: gaps.map(({ type }) => type).join() }
  }
  const parsed = lines.map((line) => JSON.parse(line))
  const isFinished = ({ event }) => event === 'inventory-finished'
  const end = parsed.at(-1)
  return [
    [report(INVENTORY), readTimed],
    [
      report(INVENTORY, '-o csv'),
      ({ out }) => readCsv(cutTimes(out)).filter(({ type }) => type !== 'limit'),
    ],
    ...Object.entries(EXPORTS).map(([name, wrap]) => [
      report(write(name, wrap(lines))),
      readSummary,
    ]),
    [
      report(
        write(
          'lost-finished',
          parsed.filter((line) => !isFinished(line)),
        ),
      ),
      readSummary,
    ],
    [
      report(write('unlisted', [...parsed.slice(0, -1), { ...end, finishedError: 'forbidden' }])),
      readSummary,
    ],
    [report(write('only-finished', parsed.filter(isFinished)), '--fail-on fail'), nothing],
  ]
}

export async function checkReports() {
  await checkController()
  await checkOutputs('reports', [...listAuditRows(), ...listReportRows()], findMissing)
}
