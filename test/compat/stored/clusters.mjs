// What a release has written to a cluster works with today's functions, and today's sync takes it over.
import { globSync } from 'node:fs'
import path from 'node:path'
import { createCall, findWrongVerdicts, readCluster, simulateOutage } from '../harness/answers.mjs'
import { expectCode } from '../harness/checks.mjs'
import { createReview } from '../harness/cluster.mjs'
import { readYaml } from '../harness/formats.mjs'
import { GOOD, pin } from '../harness/images.mjs'
import {
  createWorkload,
  listInstalled,
  listNamespaces,
  listWebhooks,
  readItems,
  toNextPod,
} from '../harness/objects.mjs'
import { afterHours, listInstallSteps, startCluster, startFunctions } from '../harness/setup.mjs'
import { findChanged, findGone } from '../harness/shape.mjs'
import {
  callFunctions,
  countersign,
  locateStored,
  read,
  run,
  runMany,
  words,
  work,
} from '../harness/workspace.mjs'
import { FIRST, ofFirstRelease, toLoading } from './projects.mjs'

const labels = { team: 'web' }
const WORKLOADS = [
  createWorkload('signed', pin(GOOD.own), { labels }),
  createWorkload('unsigned', pin('shop/web:unsigned'), { labels }),
]
const PODS = WORKLOADS.map(toNextPod)

/** Every stored URL has to answer, and together they have to deny just the second Pod. */
async function callWebhooks(cluster, stored) {
  const urls = listWebhooks(stored)
    .filter(({ rules }) => rules.some(({ resources }) => resources.includes('pods')))
    .map(({ clientConfig }) => clientConfig.url)
  const allowed = []
  for (const pod of PODS) {
    const responses = []
    for (const url of urls) responses.push(await cluster.callWebhook(url, createReview(pod)))
    allowed.push(responses.every((each) => each.allowed))
  }
  return findChanged([true, false], allowed, 'admitted')
}

const listUids = (objects) =>
  objects.filter(({ webhooks }) => webhooks).flatMap(({ metadata }) => metadata.uid ?? [])

/** `status` counts all that the roles hold, and after a sync only the signed Pod comes back in an outage. */
async function syncList(cluster, config, counts) {
  const lines = [
    `status --timeout 240s --config ${config} ${cluster.flags}`,
    ...listInstallSteps(config, cluster),
  ]
  const [status, ...answers] = await runMany(lines.map(words), afterHours(6))
  const { entries, outdated, mappedTags = 0 } = readCluster(status).replacements
  // The stored entries have ended by then, so only new ones can admit a Pod.
  const outage = await countersign(
    words(simulateOutage('synced', listInstalled(cluster), PODS)),
    afterHours(13),
  )
  return [
    ...findChanged(counts, { entries: entries + outdated, tags: mappedTags }),
    ...answers.map((each) => expectCode(each, 0)),
    ...findWrongVerdicts(outage, ['signed']),
  ]
}

const syncWebhooks = async (cluster, config) => [
  expectCode(await countersign(words(`sync --config ${config} ${cluster.flags}`)), 0),
]

const ofProject = (release, counts) => [
  release,
  `${release}/countersign.yaml`,
  readItems(release, 'mapped/synced.json'),
  counts,
]

/** A row with a verified list ends with the number of its entries, and of the tags in its digest map. */
export const CLUSTERS = {
  rows: [
    ['0.3.0', 'fleet/countersign.yaml', readItems('0.3.0', 'cluster/webhooks.json')],
    ['0.4.0', 'mutating/countersign.yaml', readYaml(read(work, 'mutating/webhooks.yaml'))],
    [
      '0.5.0',
      'listed/countersign.yaml',
      ['webhooks', 'list'].flatMap((name) => readItems('0.5.0', `listed/${name}.json`)),
      { entries: 5, tags: 0 },
    ],
    [
      '0.6.0',
      'exempt/countersign.yaml',
      readItems('0.6.0', 'exempt/synced.json'),
      { entries: 3, tags: 0 },
    ],
    ofProject('0.7.0', { entries: 5, tags: 5 }),
    ofProject('0.8.0', { entries: 3, tags: 5 }),
    ofProject('0.9.0', { entries: 23, tags: 9 }),
    ofProject('0.10.0', { entries: 15, tags: 0 }),
  ],
  async open(release, file, stored, counts) {
    const config = toLoading(file)
    const cluster = await startCluster(release, [
      ...listNamespaces(),
      ...WORKLOADS.flat(),
      ...stored,
    ])
    const functions = await startFunctions(`--config ${config}`)
    try {
      return [
        ...(await callWebhooks(cluster, stored)),
        ...(await (counts ? syncList : syncWebhooks)(cluster, config, counts)),
        ...findGone(listUids(stored), listUids(cluster.objects)),
      ]
    } finally {
      functions.child.kill('SIGKILL')
    }
  },
}

/** An API server has these in its own files, where no sync replaces them. Their URLs have no hashes. */
export const STATIC_WEBHOOKS = {
  rows: [['0.1.0', 'out']],
  async open(release, folder) {
    await run(`build --config ${toLoading('0.1.0/config/live.yaml')} --out static`)
    const routes = globSync(locateStored(release, folder, '**/*.yaml')).flatMap(
      (file) => read(file).match(/n?ivpol\/(mutate|validate)\/[\w/]+/g) ?? [],
    )
    const calls = ['app-1', 'unsigned'].flatMap((name) =>
      [...new Set(routes)].map((route) =>
        createCall(`/v1/prod/${FIRST.token}/${route}`, ofFirstRelease(name)),
      ),
    )
    const { answers } = await callFunctions(path.join(work, 'static'), calls, FIRST.env)
    const allowed = answers.map(({ review }) => review.response.allowed)
    const halves = [allowed.slice(0, calls.length / 2), allowed.slice(calls.length / 2)]
    return findChanged(
      [true, false],
      halves.map((each) => each.every(Boolean)),
      'admitted',
    )
  },
}
