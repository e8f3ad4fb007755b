// The search for an image, inventories, and what is new in the output of `audit` and the controller.
import { REGISTRY } from '../0.7.0/workloads.mjs'
import { check, checkOutputs, compareRecorded } from '../harness/checks.mjs'
import { readCsv } from '../harness/formats.mjs'
import { scrapeMetrics, takePort } from '../harness/http.mjs'
import { createComparison, findGone } from '../harness/shape.mjs'
import {
  checkout,
  isRecording,
  parseLog,
  program,
  read,
  start,
  waitForEvent,
  words,
  work,
} from '../harness/workspace.mjs'
import {
  CONFIG,
  DIGESTS,
  json,
  LATER,
  readCluster,
  storeInput,
  WITH_CONTROLLER,
  writeFiles,
  writeObjects,
} from './setup.mjs'
import { BAD, GOOD, listRunning } from './workloads.mjs'

const INVENTORY = 'inventory.ndjson'

/** What runs in the controller's cluster. */
export const AUDITED = ['copy', 'attested', 'both-platforms', 'aging-scan', 'exempt-tag', 'blocked']

const findMissing = createComparison({
  varying: /^line$/,
  prose: /^(limits|\w+Unread)$/,
  remarks: /^limits$/,
})

export const listInventory = ({ out }) =>
  parseLog(out).filter(({ event }) => event.startsWith('inventory'))

export async function checkController() {
  await check('controller: its inventory and metrics', async () => {
    const running = start(
      program,
      words(`controller ${WITH_CONTROLLER} --metrics-port ${takePort()}`),
    )
    try {
      const { metricsPort } = await waitForEvent(running, 'started')
      await waitForEvent(running, 'controller')
      await waitForEvent(running, 'inventory-end')
      const lines = listInventory(running)
      if (isRecording)
        storeInput(INVENTORY, lines.map((each) => `${JSON.stringify(each)}\n`).join(''))
      return [
        ...compareRecorded('controller', 'inventory', lines, findMissing),
        ...compareRecorded('controller', 'metrics', await scrapeMetrics(metricsPort), findGone),
      ]
    } finally {
      running.child.kill('SIGTERM')
      await running.ended
    }
  })
  await check('chart: the names of its alerts', () => {
    const rules = read(checkout, 'infra/server/chart/templates/prometheus-rule.yaml')
    return compareRecorded('controller', 'alerts', rules.match(/(?<=alert: )\w+/g), findGone)
  })
}

function listSearchRows() {
  const objects = listRunning(['blocked', 'blocked-under-another-name', 'both-platforms'])
  const search = `audit ${CONFIG} -f ${writeObjects('searched.json', objects)} -o json --image`
  return [
    `${REGISTRY}/${BAD.blocked}`,
    DIGESTS[BAD.blocked],
    `${REGISTRY}/multi/app:b*`,
    `${REGISTRY}/${GOOD.vendor}`,
    // Nothing listens on this port.
    '127.0.0.1:25119/acme/app:1',
  ].map((reference) => [`${search} ${reference}`, json])
}

function listAuditRows() {
  const audit = `audit ${CONFIG} -f ${writeObjects('audited.json', listRunning(AUDITED))}`
  return [
    [`${audit} -o json`, readCluster],
    [`${audit} --signers -o json`, json],
    [`${audit} -o inventory`, listInventory],
  ]
}

/** The comparison passes over whole timestamps, so these are cut to the hour. */
export const cutTimes = (text) => text.replaceAll(/(?<=T\d\d):[\d:.]+Z/g, '')

function listReportRows() {
  const stored = read(work, INVENTORY)
  writeFiles({
    'lost-line.ndjson': stored.replace(/.*\n/, ''),
    'other-format.ndjson': stored + stored.replaceAll('"format":"v1"', '"format":"v0"'),
  })
  const readReport = ({ out }) => JSON.parse(cutTimes(out))
  const readCounts = (answer) => {
    const { images, gaps, ...rest } = readReport(answer)
    return { ...rest, images: images.length, gaps, gapCount: gaps.length }
  }
  const report = (file, flags) => `report ${file} --inventory ${flags}`
  return [
    [report(INVENTORY, '-o json'), readReport],
    [
      report(INVENTORY, '-o csv'),
      ({ out }) => readCsv(cutTimes(out)).filter(({ type }) => type !== 'limit'),
    ],
    [
      report(
        INVENTORY,
        `--since 2026-12-27 --until 2026-12-27T10:00:00Z --image ${DIGESTS[BAD.blocked]} -o json`,
      ),
      readCounts,
    ],
    [report('lost-line.ndjson', '-o json'), readCounts],
    [report('other-format.ndjson', '-o json'), readCounts],
  ]
}

export async function checkReports() {
  await checkController()
  const rows = [...listSearchRows(), ...listAuditRows(), ...listReportRows()]
  await checkOutputs('reports', rows, findMissing, LATER)
}
