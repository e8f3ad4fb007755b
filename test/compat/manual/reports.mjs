// The outputs of `audit` and the controller, and what `report` makes of an inventory.
import { json, nothing } from '../harness/answers.mjs'
import { check, checkOutputs, compareRecorded } from '../harness/checks.mjs'
import { readCsv, readYaml } from '../harness/formats.mjs'
import { scrapeMetrics, takePort } from '../harness/http.mjs'
import { BAD, pin, REGISTRY } from '../harness/images.mjs'
import { createWorkload, listRunning, writeObjects } from '../harness/objects.mjs'
import { cluster, copyStored } from '../harness/setup.mjs'
import { createComparison, findGone } from '../harness/shape.mjs'
import {
  parseLog,
  program,
  read,
  start,
  waitForEvent,
  words,
  work,
  writeFiles,
} from '../harness/workspace.mjs'
import { CONFIG, SIGNER, WITH_CONTROLLER, writeProject } from './setup.mjs'
import { listAudited, listSearched } from './workloads.mjs'

const INVENTORY = 'inventory.ndjson'

copyStored('0.10.0', `in/${INVENTORY}`, INVENTORY)

const findMissing = createComparison({
  varying: /^(line|version|build|ms|seconds|nanos|exceptionSecondsLeft|deployment)$/,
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

/** The comparison passes over whole timestamps, so these are cut to the hour. */
const cutTimes = (text) => text.replaceAll(/(?<=T\d\d):[\d:.]+Z/g, '')

const listInventory = ({ out }) =>
  parseLog(out).filter(({ event }) => event.startsWith('inventory'))

const readTimed = ({ out }) => JSON.parse(cutTimes(out))

function listAuditRows() {
  const audit = (config, file, objects) => `audit ${config} -f ${writeObjects(file, objects)}`
  const audited = audit(CONFIG, 'audited.json', listAudited())
  const byHour = writeProject('by-hour', [
    SIGNER.replace('> 0)', '$& && time.now().getHours() < 24'),
  ])
  return [
    [`${audited} -o json`, readTimed],
    [`${audited} -o csv`, ({ out }) => readCsv(cutTimes(out))],
    ...words('openreports policyreport').map((api) => [
      `${audited} -o ${api}`,
      ({ out }) => readYaml(out)[0],
    ]),
    [`${audited} --html audit.html`, () => read(work, 'audit.html').includes('rebuilt')],
    [
      `${audit(CONFIG, 'what-if.json', listRunning(['own', 'stranger']))} --policies mapped/by-hour -o json`,
      readTimed,
    ],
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
      json,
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

function checkController() {
  return check('controller: its log, inventory and metrics', async () => {
    const running = start(
      program,
      words(`controller ${WITH_CONTROLLER} --metrics-port ${takePort()}`),
    )
    const compare = (name, value, how = findMissing) =>
      compareRecorded('controller', name, value, how)
    try {
      const { metricsPort } = await waitForEvent(running, 'started')
      const run = await waitForEvent(running, 'controller')
      await waitForEvent(running, 'inventory-end')
      return [
        ...compare('run', run),
        ...compare('inventory', listInventory(running)),
        ...compare('metrics', await scrapeMetrics(metricsPort), findGone),
      ]
    } finally {
      running.child.kill('SIGTERM')
      await running.ended
    }
  })
}

export async function checkReports() {
  cluster.objects = listAudited()
  await checkController()
  await checkOutputs('reports', [...listAuditRows(), ...listReportRows()], findMissing)
}
