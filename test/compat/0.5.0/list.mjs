// Today's commands and controller in a cluster that has the release's webhooks and list of verified Pods.
import { check, compareRecorded, expectCode, shorten } from '../harness/checks.mjs'
import { scrapeMetrics, takePort } from '../harness/http.mjs'
import { findChanged, findGone } from '../harness/shape.mjs'
import {
  countersign,
  isRecording,
  program,
  start,
  waitForEvent,
  words,
} from '../harness/workspace.mjs'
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

// A refresh migrates the list: it adds entries under today's hashes, and keeps the release's for as
// long as a webhook may ask for them. The recordings are compared with the release's part.
const getHash = (entry) => entry.split(' ')[1]
const isOfRelease = (entry) => storedEntries.some((each) => getHash(each) === getHash(entry))
const listOfRelease = () => listEntries(findRole()).filter(isOfRelease)

/** The copies are two for the policy that denies and one for the trial. The release makes none. */
const MIGRATED_ENTRIES = isRecording ? 0 : 3

/** What a refresh has printed, without the entries that it has added under today's hashes. */
function dropMigrated(printed) {
  const drop = (key, value) =>
    key === 'replacements' && value.added > 0
      ? {
          ...value,
          added: value.added - MIGRATED_ENTRIES,
          entries: value.entries - MIGRATED_ENTRIES,
        }
      : value
  return JSON.parse(printed, drop)
}

/** The hashes that an image webhook asks for although the role has no entry under them. */
function listUnserved() {
  const served = listEntries(findRole()).map(getHash)
  const asked = JSON.stringify(cluster.objects.flatMap(({ webhooks = [] }) => webhooks))
  return [...asked.matchAll(/\.resource\('(\w+)'\)/g)]
    .filter(([, hash]) => !served.includes(hash))
    .map(([, hash]) => `a webhook asked for ${hash}, which had no entry`)
}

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

/** Today's entries leave out images, so there are fewer of them. */
function withStoredCount({ clusters: [first], ...rest }) {
  const { entries } = first.replacements
  const count = entries === MIGRATED_ENTRIES ? storedEntries.length : entries
  return {
    ...rest,
    clusters: [{ ...first, replacements: { ...first.replacements, entries: count } }],
  }
}

const READINGS = {
  'status of the stored list': { line: STATUS, keep: withStoredCount },
  'status of a list that has expired': { line: STATUS, hours: 13 },
  'status of a list without its binding': {
    line: STATUS,
    keep: withStoredCount,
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
  await check('sync replaces the stored webhooks and entries without a gap', async () => {
    const gaps = []
    const watch = () => gaps.push(...listUnserved())
    cluster.on('write', watch)
    const synced = await countersign(words(`sync ${TARGET}`))
    cluster.off('write', watch)
    const left = isRecording ? [] : listOfRelease()
    return [expectCode(synced, 0), ...gaps, ...left.map((each) => `${each} is left`)]
  })
  await checkRuns(READINGS, cluster.objects)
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
      const differences = compare(name, { code, printed: keep(dropMigrated(out)) })
      if (!line.startsWith('sync')) return differences
      const role = findRole()
      const entries = listOfRelease()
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
        ...compare('controller', {
          replacements: { ...replacements, entries: replacements.entries - MIGRATED_ENTRIES },
          audit,
        }),
        ...compare('metrics of the controller', await scrapeMetrics(metricsPort), findGone),
        ...findChanged(storedEntries, listOfRelease(), '$.entries'),
      ]
    } finally {
      running.child.kill('SIGTERM')
      await running.ended
    }
  })
}
