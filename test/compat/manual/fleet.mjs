// What `sync`, `status` and `serve` say about a cluster that the release has synced.
import { json, readCluster } from '../harness/answers.mjs'
import { check, checkOutputs, compareRecorded } from '../harness/checks.mjs'
import { createReview } from '../harness/cluster.mjs'
import { scrapeMetrics } from '../harness/http.mjs'
import { GOOD, pin } from '../harness/images.mjs'
import { createPodOf, findObject, listWebhooks } from '../harness/objects.mjs'
import { afterHours, startCluster, startFunctions } from '../harness/setup.mjs'
import { findGone } from '../harness/shape.mjs'
import { parseLog } from '../harness/workspace.mjs'
import { applyWithArgo, listHandOvers } from './gitops.mjs'
import { RUNNING } from './list.mjs'
import { CONFIG, findMissing, readSynced, SIGNER, writeProject } from './setup.mjs'

const STATUS = 'status --timeout 240s'

function readStatus(answer) {
  const { problems, appliedBy, failsClosed } = readCluster(answer)
  return { problems: problems.map(({ type, level }) => ({ type, level })), appliedBy, failsClosed }
}

/** A diff shows the rules, which a later version may change. */
const readSync = ({ out }) =>
  JSON.parse(out, (key, value) => (key === 'diff' ? /^\+kind: /m.test(value) : value))

function pause(cluster) {
  const { metadata, webhooks } = findObject(
    cluster,
    'ValidatingWebhookConfiguration',
    'validate.countersign.dev',
  )
  metadata.annotations = { ...metadata.annotations, 'countersign.dev/paused': 'true' }
  for (const webhook of webhooks) webhook.failurePolicy = 'Ignore'
  findObject(cluster, 'Namespace', 'lab').metadata.labels['countersign.dev/break-glass'] = 'true'
}

function stopFunctions(cluster) {
  const { name } = listWebhooks(cluster.objects).find(
    ({ failurePolicy }) => failurePolicy === 'Fail',
  )
  cluster.locate = () => {
    throw new Error(`Internal error occurred: failed calling webhook "${name}": connection refused`)
  }
}

/** By name: what is done to a synced cluster, and the commands with what is kept of their answers. */
const CASES = {
  synced: [
    () => undefined,
    [`${STATUS} ${CONFIG}`, json],
    [`${STATUS} ${writeProject('undeployed', [SIGNER])}`, readStatus],
    [`audit ${CONFIG}`, (answer) => ({ ...readCluster(answer), workloads: undefined })],
    [`sync ${CONFIG} --check`, readSync],
    [`sync ${CONFIG} --remove`, readSync],
    [`${STATUS} ${CONFIG} --cluster prod`, readStatus],
    [`sync ${CONFIG} --check --cluster prod`, readSync],
    [`sync ${CONFIG} --dry-run`, readSync],
  ],
  paused: [pause, [`${STATUS} ${CONFIG}`, readStatus]],
  'applied-by-argo': [applyWithArgo, [`${STATUS} ${CONFIG}`, readStatus]],
  'in-an-outage': [stopFunctions, [`${STATUS} ${CONFIG}`, readStatus]],
}

export async function checkFleet() {
  const functions = await startFunctions(CONFIG)
  const synced = [...RUNNING, ...readSynced()]
  const rows = [[`${STATUS} ${CONFIG} --kubeconfig not-there.kubeconfig -o json`, readStatus]]
  for (const [name, [change, ...commands]] of Object.entries(CASES)) {
    const cluster = await startCluster(name, synced)
    change(cluster)
    rows.push(...commands.map(([line, keep]) => [`${line} ${cluster.flags}`, keep]))
  }
  await checkOutputs(
    'fleet',
    [...rows, ...(await listHandOvers(synced))],
    findMissing,
    afterHours(1),
  )
  await check('serve: its metrics, and its end on SIGTERM', async () => {
    const cluster = await startCluster('served', [])
    for (const { clientConfig } of listWebhooks(synced))
      await cluster.callWebhook(clientConfig.url, createReview(createPodOf(pin(GOOD.own))))
    const metrics = await scrapeMetrics(functions.metricsPort)
    functions.child.kill('SIGTERM')
    const { code, out } = await functions.ended
    const events = parseLog(out).map(({ event }) => event)
    const end = [
      `exit code ${code}`,
      ...['listening', 'stopping', 'stopped'].filter((name) => events.includes(name)),
    ]
    // Which values a label has had depends on the caches.
    const names = [...new Set(metrics.map((each) => each.replace(/=.*/, '}')))]
    return compareRecorded('serve', 'metrics and end', [...names, ...end], findGone)
  })
}
