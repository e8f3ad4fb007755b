// An upgrade leaves the release's webhooks and verified list as they are, and the same Pods come back in an outage.
import { nothing, readCluster, simulateOutage } from '../harness/answers.mjs'
import { check, checkOutputs } from '../harness/checks.mjs'
import { BAD, GOOD, pin } from '../harness/images.mjs'
import {
  createWorkload,
  listEntries,
  listInstalled,
  listNamespaces,
  listWebhooks,
  toNextPod,
} from '../harness/objects.mjs'
import { afterHours, listInstallSteps, startCluster, startFunctions } from '../harness/setup.mjs'
import { findChanged } from '../harness/shape.mjs'
import {
  CONFIG,
  CONTACT,
  expectAdmitted,
  findWrong,
  readSynced,
  varyConfig,
  WITH_MAP,
} from './setup.mjs'

/** By name: an image that gets an entry or needs none, and a namespace other than `shop`. */
const COMING_BACK = {
  own: [pin(GOOD.own)],
  'fails-the-trial': [pin('lenient/app:signed')],
  sidecar: ['mesh/proxy:1', 'lab'],
}

const WORKLOADS = Object.entries({ ...COMING_BACK, stranger: [pin(BAD.stranger)] }).map(
  ([name, [image, namespace]]) => createWorkload(name, image, { namespace }),
)

/** Only the digest map brings back a Pod that names a tag. */
const TAGGED = createWorkload('tagged', pin(GOOD.own), { template: GOOD.own })
const TAGGED_POD = { ...toNextPod(TAGGED), spec: TAGGED[0].spec.template.spec }

export const RUNNING = [...listNamespaces(), ...WORKLOADS.flat()]

/** The hours of an entry depend on the time of the run. */
const listHashes = (objects, role) => [
  ...new Set(listEntries(objects, role).map((entry) => entry.replace(/ \S*\d\S*$/, ''))),
]

/** The order of a webhook's rules means nothing, so a new rule is one difference. */
const toRulesByName = (rules) =>
  Object.fromEntries(
    rules.map((rule) => [`${rule.operations} ${rule.apiGroups} ${rule.resources}`, rule]),
  )

const toWebhooksByName = (objects) =>
  Object.fromEntries(
    listWebhooks(objects).map((webhook) => [
      webhook.name,
      { ...webhook, rules: toRulesByName(webhook.rules) },
    ]),
  )

const readList = (cluster) => (answer) => ({
  status: readCluster(answer).status,
  list: listHashes(cluster.objects),
  map: listHashes(cluster.objects, 'countersign-digests'),
})

export async function checkList() {
  const [renewed, upgraded] = await Promise.all(
    ['renewed', 'upgraded'].map((name) => startCluster(name, [...RUNNING, ...readSynced()])),
  )
  const mapped = await startCluster('mapped', [...RUNNING, ...TAGGED])
  const [add, sync] = listInstallSteps(WITH_MAP.split(' ')[1], mapped)
  const withMap = await startFunctions(WITH_MAP)
  await checkOutputs(
    'map',
    [
      [add, nothing],
      [sync, readList(mapped)],
    ],
    findChanged,
    afterHours(6),
  )
  withMap.child.kill('SIGKILL')

  await startFunctions(CONFIG)
  const rows = [
    // A refresh does not wait for the deployment of another contact.
    [
      `sync --refresh-only ${varyConfig('other-contact', CONTACT, '#security')} ${renewed.flags}`,
      readList(renewed),
    ],
    [`sync ${CONFIG} ${upgraded.flags}`, readList(upgraded)],
  ]
  await checkOutputs('list', rows, findChanged, afterHours(6))
  await check("list: a sync keeps the release's webhooks and hashes", () => [
    ...findChanged(
      toWebhooksByName(readSynced()),
      toWebhooksByName(upgraded.objects),
      '$.webhooks',
    ),
    ...findChanged(listHashes(readSynced()), listHashes(upgraded.objects), '$.hashes'),
  ])

  // The stored entries have ended by then, so only renewed ones can admit a Pod.
  const outages = Object.entries({ renewed, upgraded, mapped }).map(([name, cluster]) => [
    simulateOutage(name, listInstalled(cluster), [...WORKLOADS.map(toNextPod), TAGGED_POD]),
    expectAdmitted(cluster === mapped ? ['own', 'tagged'] : Object.keys(COMING_BACK)),
  ])
  await checkOutputs('outage', outages, findWrong, afterHours(13))
}
