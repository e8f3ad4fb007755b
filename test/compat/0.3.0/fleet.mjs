// Today's functions, sync and controller in a cluster that has the release's webhooks and reports.
import { on } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { check, compareRecorded, expectCode, shorten } from '../harness/checks.mjs'
import { createReview } from '../harness/cluster.mjs'
import { scrapeMetrics, takePort } from '../harness/http.mjs'
import { findChanged, findGone } from '../harness/shape.mjs'
import {
  callFunctions,
  countersign,
  parseLog,
  program,
  start,
  waitForEvent,
  words,
  work,
} from '../harness/workspace.mjs'
import {
  cluster,
  createPod,
  createPodOf,
  findMissing,
  PORTS,
  readStored,
  startFunctions,
  TOKEN,
} from './setup.mjs'

const CONFIG = '--config fleet/countersign.yaml'

/** How long the event sink gets for its writes, in milliseconds. It needs far less. */
const MAX_SINK_MS = 60_000

const compare = (name, value, how = findMissing) => compareRecorded('fleet', name, value, how)
const isWebhooks = ({ kind }) => kind.endsWith('WebhookConfiguration')
const storedWebhooks = readStored('webhooks').flatMap(({ webhooks }) => webhooks)

export async function checkFleet() {
  const listening = await startFunctions(CONFIG).catch((thrown) => thrown)
  if (listening instanceof Error) return check('serve starts', () => [shorten(listening.message)])
  await checkSink()
  await checkStoredWebhooks()
  await check('serve: metrics', async () =>
    compare('metrics of serve', await scrapeMetrics(listening.metricsPort), findGone),
  )
  await checkSync()
  await checkController()
}

/** Each URL is that of an applied webhook, so it must not count as stale after an upgrade. */
async function checkStoredWebhooks() {
  const probe = createReview(createPod('countersign-sync-probe', {}, 'default'), { dryRun: true })
  for (const { name, clientConfig } of storedWebhooks) {
    await check(`stored webhook ${name}`, async () => {
      const { warnings = [], auditAnnotations = {} } = await cluster.callWebhook(
        clientConfig.url,
        probe,
      )
      // The release's sync compares this warning and the policy set character by character.
      const answer = {
        warnings: warnings.filter((each) => each.startsWith('countersign answered')),
        policySet: auditAnnotations['image-policy-set'],
        isStale: 'image-policy-stale-webhook' in auditAnnotations,
      }
      return compare(name, answer, findChanged)
    })
  }
  const base = `https://localhost:${PORTS.functions}/v1/prod/${TOKEN}`
  const hashes = `${Array(3).fill('0'.repeat(12)).join('-')}.hash.countersign.dev`
  const stale = [
    ['vpol/validate/has-team', createPodOf('shop/web:unsigned')],
    ['ivpol/validate/renamed', createPod('web', { hostNetwork: true })],
  ]
  for (const [route, pod] of stale) {
    await check(`a stale webhook for ${route} gets all policies`, async () => {
      const review = createReview(pod, { dryRun: true })
      return compare(route, await cluster.callWebhook(`${base}/${route}/${hashes}`, review))
    })
  }
}

function checkSink() {
  return check('the event sink writes an Event, and adds to a stored report', async () => {
    const oldObject = readStored('workloads').find(
      ({ kind, metadata }) => kind === 'Deployment' && metadata.name === 'web',
    )
    const object = structuredClone(oldObject)
    delete object.spec.template.metadata.labels.team
    const writes = on(cluster, 'write', { signal: AbortSignal.timeout(MAX_SINK_MS) })
    const url = `https://localhost:${PORTS.functions}/v1/prod/${TOKEN}/vpol/validate`
    await cluster.callWebhook(url, createReview(object, { operation: 'UPDATE', oldObject }))
    const written = {}
    for await (const [each] of writes) {
      written[each.kind] = each
      if (written.Event && written.Report) break
    }
    const { Event: event, Report: report } = written
    const { resourceVersion: _, ...metadata } = report.metadata
    return compare('sink', {
      event: { ...event, metadata: { namespace: event.metadata.namespace } },
      report: { ...report, metadata },
      results: report.results.length,
    })
  })
}

async function checkSync() {
  mkdirSync(path.join(work, 'tokens'))
  writeFileSync(path.join(work, 'tokens/prod.token'), TOKEN)
  const sync = (flags) =>
    countersign(words(`sync ${CONFIG} --kubeconfig prod.kubeconfig -o json ${flags}`.trim()))
  const listUids = (objects) =>
    Object.fromEntries(
      objects.filter(isWebhooks).map(({ metadata }) => [metadata.name, metadata.uid]),
    )

  // A later version may write other rules, so the status may be `synced` or `unchanged`.
  await check('sync takes over the stored webhooks, and their token', async () => {
    const answer = await sync('')
    return [
      expectCode(answer, 0),
      !JSON.parse(answer.out).clusters[0].tested && 'it did not test them',
      ...findChanged(listUids(readStored('webhooks')), listUids(cluster.objects)),
    ]
  })
  const steps = [
    ['without drift', '--check'],
    ['of applied webhooks', '--remove'],
    ['with drift', '--check'],
    ['without a token', '--cluster prod'],
    ['as a diff', '--dry-run --token-file tokens/prod.token'],
    ['from nothing', '--token-dir tokens'],
  ]
  for (const [about, flags] of steps) {
    const name = `sync ${flags}, ${about}`
    await check(name, async () => {
      const { code, out } = await sync(flags)
      // A diff shows the rules, which a later version may change.
      const result = JSON.parse(out, (key, value) =>
        key === 'diff' ? /^\+kind: /m.test(value) : value,
      )
      return [out.includes(TOKEN) && 'it prints the token', ...compare(name, { code, result })]
    })
  }
}

async function checkController() {
  const findRun = (log) => log.find(({ event }) => event === 'controller')
  // A reworded message makes a report count as updated.
  const withoutUpdates = (run) => ({
    ...run,
    reports: {
      ...run.reports,
      updated: typeof run.reports.updated,
      unchanged: typeof run.reports.unchanged,
    },
  })
  await check('controller: its log and metrics', async () => {
    const running = start(program, words(`controller ${CONFIG} --metrics-port ${takePort()}`))
    try {
      const { metricsPort } = await waitForEvent(running, 'started')
      const run = await waitForEvent(running, 'controller')
      return [
        ...compare('controller', withoutUpdates(run)),
        ...compare('metrics of the controller', await scrapeMetrics(metricsPort), findGone),
      ]
    } finally {
      running.child.kill('SIGTERM')
      await running.ended
    }
  })
  await check('controller: a scheduled run on Lambda', async () => {
    const built = await countersign(words(`build ${CONFIG} --out fleet/dist`))
    if (built.code !== 0) return [expectCode(built, 0)]
    const calls = [{ to: 'controller', event: { cluster: 'prod' } }]
    const [{ error, log }] = (await callFunctions(path.join(work, 'fleet/dist'), calls)).answers
    return error ? [shorten(error)] : compare('on Lambda', withoutUpdates(findRun(log)))
  })
  await check('controller: --once, with paused webhooks', async () => {
    cluster.objects.find(isWebhooks).metadata.annotations['countersign.dev/paused'] = 'true'
    const { code, out } = await countersign(words(`controller ${CONFIG} --once`))
    return compare('paused', { code, sync: findRun(parseLog(out)).sync })
  })
}
