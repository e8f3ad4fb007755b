// Today's commands and controller in a cluster that has the release's webhooks and list of verified Pods.
import { check, compareRecorded, expectCode, shorten } from '../harness/checks.mjs'
import { scrapeMetrics, takePort } from '../harness/http.mjs'
import { findChanged, findGone } from '../harness/shape.mjs'
import { countersign, program, start, waitForEvent, words } from '../harness/workspace.mjs'
import {
  afterHours,
  CONFIG,
  cluster,
  findMissing,
  listWorkloads,
  readSynced,
  startFunctions,
} from './setup.mjs'

const TARGET = `${CONFIG} --kubeconfig prod.kubeconfig -o json`
const STATUS = 'status --timeout 240s'

const compare = (name, value, how = findMissing) => compareRecorded('list', name, value, how)
const findRole = (objects = cluster.objects) => objects.find(({ kind }) => kind === 'ClusterRole')

/** Each entry of a role with its hash and its hours, in any order of the rules. */
const listEntries = (role) =>
  (role?.rules ?? [])
    .flatMap(({ apiGroups, resources, verbs, resourceNames }) =>
      resourceNames.map((name) => `${apiGroups} ${resources} ${name} ${verbs}`),
    )
    .sort()

const storedEntries = listEntries(findRole(readSynced('list')))

function remove(isRemoved) {
  cluster.objects = cluster.objects.filter((each) => !isRemoved(each))
}

/** The release listed the unsigned image only for the policy that does not cover it. */
function listUnsignedImage() {
  const [wide, narrow] = findRole().rules.toSorted(
    (a, b) => b.resourceNames.length - a.resourceNames.length,
  )
  narrow.resourceNames = wide.resourceNames
}

/**
 * By name: the command, the `hours` since the list was written, a `change` to the cluster, what to
 * `keep` of the output, and whether the role has to end with exactly the stored entries.
 */
const REFRESHES = {
  'a refresh keeps the stored entries': {
    line: 'sync --refresh-only',
    // Another version may have another hash of the settings, and then writes it into the role.
    keep: ({ clusters }) => ({ ...clusters[0].replacements, written: undefined }),
    keepsEntries: true,
  },
  'a later refresh renews them': { line: 'sync --refresh-only', hours: 1 },
  'a dry run writes nothing': {
    line: 'sync --refresh-only --dry-run',
    hours: 1,
    keepsEntries: true,
  },
  'a refresh revokes an unsigned image': {
    line: 'sync --refresh-only',
    change: listUnsignedImage,
    keepsEntries: true,
  },
  'a refresh that no function confirms renews nothing': {
    line: 'sync --refresh-only',
    hours: 1,
    change: () => remove(({ webhooks }) => webhooks),
    keepsEntries: true,
  },
  'sync removes the webhooks and the list': { line: 'sync --remove' },
}

const READINGS = {
  'status of the stored list': { line: STATUS },
  'status of a list that has expired': { line: STATUS, hours: 13 },
  'status of a list without its binding': {
    line: STATUS,
    change: () => remove(({ kind }) => kind === 'ClusterRoleBinding'),
  },
  'audit counts the workloads that come back': { line: 'audit' },
}

export async function checkList() {
  const listening = await startFunctions(CONFIG).catch((thrown) => thrown)
  if (listening instanceof Error) return check('serve starts', () => [shorten(listening.message)])
  const stored = [...listWorkloads(), ...readSynced('webhooks', 'list')]
  await checkRuns(REFRESHES, stored)
  cluster.objects = structuredClone(stored)
  // A later version may write other rules, which status would report as drift.
  await check('sync takes over the stored webhooks, and keeps the entries', async () => [
    expectCode(await countersign(words(`sync ${TARGET}`)), 0),
    ...findChanged(storedEntries, listEntries(findRole()), '$.entries'),
  ])
  const webhooks = cluster.objects.filter((each) => each.webhooks)
  await checkRuns(READINGS, [...listWorkloads(), ...webhooks, ...readSynced('list')])
  cluster.objects = structuredClone(stored)
  await checkController()
  await check('serve: metrics', async () => {
    const metrics = await scrapeMetrics(listening.metricsPort)
    const names = metrics.filter((each) => !each.includes('{'))
    return compare('metrics of serve', names, findGone)
  })
}

async function checkRuns(runs, objects) {
  for (const [name, run] of Object.entries(runs)) {
    const { line, hours = 0, change, keep = (printed) => printed, keepsEntries } = run
    await check(name, async () => {
      cluster.objects = structuredClone(objects)
      change?.()
      const { code, out } = await countersign(words(`${line} ${TARGET}`), afterHours(hours))
      const differences = compare(name, { code, printed: keep(JSON.parse(out)) })
      if (!line.startsWith('sync')) return differences
      const role = findRole()
      const entries = listEntries(role)
      return [
        ...differences,
        ...compare(`${name}: annotations`, role?.metadata.annotations),
        ...(keepsEntries
          ? findChanged(storedEntries, entries, '$.entries')
          : compare(`${name}: entries`, entries, findChanged)),
      ]
    })
  }
}

function checkController() {
  return check('the controller keeps the entries, and has metrics for them', async () => {
    const running = start(program, words(`controller ${CONFIG} --metrics-port ${takePort()}`))
    try {
      const { metricsPort } = await waitForEvent(running, 'started')
      const { replacements, audit } = await waitForEvent(running, 'controller')
      return [
        ...compare('controller', { replacements, audit }),
        ...compare('metrics of the controller', await scrapeMetrics(metricsPort), findGone),
        ...findChanged(storedEntries, listEntries(findRole()), '$.entries'),
      ]
    } finally {
      running.child.kill('SIGTERM')
      await running.ended
    }
  })
}
