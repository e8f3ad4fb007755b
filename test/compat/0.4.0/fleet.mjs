// Today's functions and `status` in a cluster that has the release's webhooks.
import { check, compareRecorded, expectCode, shorten } from '../harness/checks.mjs'
import { createReview } from '../harness/cluster.mjs'
import { parseWarning, readYaml } from '../harness/formats.mjs'
import { createComparison } from '../harness/shape.mjs'
import { countersign, read, words, work } from '../harness/workspace.mjs'
import { cluster, createPod, decodePatch, readStored, startFunctions } from './setup.mjs'

const CONFIG = '--config mutating/countersign.yaml'

// Only the hashes of the settings of one version can be compared.
const findMissing = createComparison({ varying: /^(version|config)$/ })
const compare = (name, value) => compareRecorded('fleet', name, value, findMissing)
const stored = readYaml(read(work, 'mutating/webhooks.yaml'))

export async function checkFleet() {
  const listening = await startFunctions(CONFIG).catch((thrown) => thrown)
  if (listening instanceof Error) return check('serve starts', () => [shorten(listening.message)])
  cluster.objects = [...readStored('workloads'), ...structuredClone(stored)]
  await checkStoredWebhooks()
  await checkStatus()
}

async function checkStoredWebhooks() {
  const containers = [{ name: 'countersign-order', image: 'registry.example.com/web:1' }]
  const probe = createPod('countersign-sync-probe', { containers })
  probe.metadata.annotations = { 'countersign.dev/try-logins': 'true' }
  for (const {
    name,
    clientConfig: { url },
  } of stored.flatMap(({ webhooks }) => webhooks)) {
    await check(`stored webhook ${name}`, async () => {
      const { warnings } = await cluster.callWebhook(url, createReview(probe, { dryRun: true }))
      const response = await cluster.callWebhook(url, createReview(createPod('web')))
      return compare(name, {
        told: warnings.filter((each) => each.startsWith('countersign ')).map(parseWarning),
        allowed: response.allowed,
        patch: url.includes('mpol/') ? decodePatch(response).patch : undefined,
        isStale: 'image-policy-stale-webhook' in (response.auditAnnotations ?? {}),
      })
    })
  }
}

const find = (wanted) => cluster.objects.find(({ metadata }) => metadata.name === wanted)

/** By name: what is changed in a synced cluster, and the flags that differ. */
const STATES = {
  'a protected cluster': [],
  'functions with other policies and settings': [undefined, '--config mutating/changed.yaml'],
  'a cluster that cannot be read': [undefined, '--kubeconfig not-there.kubeconfig'],
  'paused webhooks that fail open, and a break-glass namespace': [
    () => {
      const { metadata, webhooks } = find('validate.countersign.dev')
      metadata.annotations = { ...metadata.annotations, 'countersign.dev/paused': 'true' }
      for (const webhook of webhooks) webhook.failurePolicy = 'Ignore'
      find('lab').metadata.labels['countersign.dev/break-glass'] = 'true'
    },
  ],
  'a cluster without webhooks': [
    () => {
      cluster.objects = readStored('workloads')
    },
  ],
}

async function checkStatus() {
  const target = `${CONFIG} --kubeconfig prod.kubeconfig`
  // A later version may write other rules, which status would report as drift.
  await check('sync takes over the stored webhooks', async () => [
    expectCode(await countersign(words(`sync ${target}`)), 0),
  ])
  const synced = cluster.objects
  for (const [name, [change, flags = '--cluster prod']] of Object.entries(STATES)) {
    await check(`status of ${name}`, async () => {
      cluster.objects = structuredClone(synced)
      change?.()
      const { code, out } = await countersign(
        words(`status ${target} --timeout 240s -o json ${flags}`),
      )
      return compare(name, { code, report: JSON.parse(out) })
    })
  }
}
