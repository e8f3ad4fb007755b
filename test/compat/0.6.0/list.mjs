// Today's commands and controller in a cluster that has the release's webhooks and verified list.
import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { check, compareRecorded, expectCode, shorten } from '../harness/checks.mjs'
import { scrapeMetrics, takePort } from '../harness/http.mjs'
import { findChanged, findGone } from '../harness/shape.mjs'
import { countersign, program, start, waitForEvent, words, work } from '../harness/workspace.mjs'
import {
  afterHours,
  CONFIG,
  cluster,
  createPod,
  findMissing,
  listWorkloads,
  readSynced,
  startFunctions,
} from './setup.mjs'

const TARGET = `${CONFIG} --kubeconfig prod.kubeconfig -o json`

const compare = (name, value, how = findMissing) => compareRecorded('list', name, value, how)
const findRole = () => cluster.objects.find(({ kind }) => kind === 'ClusterRole')

/** Each entry of a role with its hash and its hours. */
const listEntries = ({ rules }) =>
  rules.flatMap(({ apiGroups, resources, verbs, resourceNames }) =>
    resourceNames.map((name) => `${apiGroups} ${resources} ${name} ${verbs}`),
  )

function restoreCluster(workloads = listWorkloads()) {
  cluster.objects = [...workloads, ...readSynced()]
}

async function run(line, hours = 0) {
  const { code, out } = await countersign(words(`${line} ${TARGET}`), afterHours(hours))
  return { code, printed: JSON.parse(out) }
}

export async function checkList() {
  const listening = await startFunctions(CONFIG).catch((thrown) => thrown)
  if (listening instanceof Error) return check('serve starts', () => [shorten(listening.message)])
  await checkRefreshes()
  restoreCluster()
  // A later version may write other webhooks, which status would report as drift.
  await check('sync takes over the stored webhooks and list', async () => [
    expectCode(await countersign(words(`sync ${TARGET}`)), 0),
  ])
  await checkConditions()
  for (const line of ['status --timeout 240s', 'audit'])
    await check(line, async () => compare(line, await run(line)))
  await checkController()
  await check('audit warns if it cannot tell whether a digest has a tag', async () => {
    const pinned = JSON.stringify(listWorkloads()).replaceAll('web:signed@', 'web:unsigned@')
    restoreCluster(JSON.parse(pinned))
    const [{ workloads }] = (await run('audit')).printed.clusters
    return compare('warnings', workloads.find(({ name }) => name === 'web').warnings)
  })
  await check('serve names its build', async () => {
    const metrics = await scrapeMetrics(listening.metricsPort)
    const info = metrics.filter((each) => each.startsWith('countersign_info'))
    return compare('metrics of serve', info, findGone)
  })
}

/** A later version may add entries under hashes of its own, while the stored webhooks ask for these. */
async function checkRefreshes() {
  await check('a later refresh renews the stored entries', async () => {
    restoreCluster()
    const { code } = await run('sync --refresh-only', 1)
    return compare('renewed', [`exit code ${code}`, ...listEntries(findRole())], findGone)
  })
  await check('the role says until when the needed entries are valid', async () => {
    restoreCluster(listWorkloads().filter(({ metadata }) => !metadata.name.startsWith('idle')))
    await run('sync --refresh-only', 1)
    const neededUntil = findRole().metadata.annotations['countersign.dev/needed-until']
    return compare('needed until', neededUntil, findChanged)
  })
}

/** By name: the namespace of a replacement Pod, what it has beside a listed image, and its other fields. */
const PODS = {
  listed: ['shop'],
  'with-an-uncovered-image': ['shop', 'registry.example.com/proxy:2'],
  'with-an-exempt-image': ['shop', '127.0.0.1:25110/shop/vendor:1'],
  'with-an-unlisted-image': ['shop', '127.0.0.1:25110/shop/web:unsigned'],
  'in-another-namespace': ['default'],
  'on-the-host-network': ['shop', undefined, { hostNetwork: true }],
}

function createReplacement([name, [namespace, sidecar, fields]]) {
  const { metadata, spec } = listWorkloads().find(
    (each) => each.kind === 'Pod' && each.metadata.labels?.app === 'web',
  )
  const containers = [...spec.containers, ...(sidecar ? [{ name: 'sidecar', image: sidecar }] : [])]
  const pod = createPod(name, { containers, ...fields }, namespace)
  return { ...pod, metadata: { ...pod.metadata, ownerReferences: metadata.ownerReferences } }
}

/** A Pod comes back during an outage if the API server calls no webhook for it. */
async function checkConditions() {
  const files = {
    'pods.json': Object.entries(PODS).map(createReplacement),
    'roles.json': cluster.objects.filter(({ kind }) => kind.startsWith('ClusterRole')),
  }
  for (const [name, items] of Object.entries(files))
    writeFileSync(path.join(work, name), JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))
  const line = `simulate ${CONFIG} -f pods.json --existing roles.json --offline -o json`
  for (const [name, hours] of Object.entries({ 'in its last hour': 11, 'after that': 12 })) {
    await check(`conditions: the list ${name}`, async () => {
      const { out } = await countersign(words(line), afterHours(hours))
      const pods = JSON.parse(out).requests.map(({ title, steps }) => {
        const own = steps.filter((step) => step.name.endsWith('.countersign.dev'))
        return [title, own.every(({ outcome }) => outcome === 'skipped') ? 'skipped' : 'called']
      })
      return compare(`conditions ${name}`, Object.fromEntries(pods), findChanged)
    })
  }
}

function checkController() {
  return check('the controller names its build, and has its metrics', async () => {
    const running = start(program, words(`controller ${CONFIG} --metrics-port ${takePort()}`))
    try {
      const { metricsPort } = await waitForEvent(running, 'started')
      const { build, audit } = await waitForEvent(running, 'controller')
      return [
        ...compare('controller', { build, audit }),
        ...compare('metrics of the controller', await scrapeMetrics(metricsPort), findGone),
      ]
    } finally {
      running.child.kill('SIGTERM')
      await running.ended
    }
  })
}
