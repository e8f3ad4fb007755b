import { expect } from 'vitest'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { auditClusters } from '#functions/fleet/audit.ts'
import { KubeClient, type KubeTransport } from '#shared/cluster/kube-client.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import { checkWebhooks } from '#shared/tools/fleet/inspect/cluster/other-cluster.ts'
import { generateObjects } from '#shared/tools/fleet/inspect/wanted.ts'
import { createList } from '#shared/tools/fleet/rbac/verified-list.ts'
import { forecastOutage } from '#shared/tools/fleet/verified-list/forecast/count.ts'
import { formatRules, getValidity, HOUR_MS } from '#shared/tools/fleet/verified-list/role.ts'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { CURRENT_NAME, GRANT_REASON } from '#shared/tools/webhook/verified-list/names.ts'
import { deploymentOf, ENV, TOKEN } from '#test/contract/deploy.ts'
import { serveObjects } from '#test/fakes/workloads.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { validatingDocument } from '#test/shared/policy/documents.ts'
import { cluster, exception, startForecasts, summarize, web } from './verified-list-setup.ts'

const { host, policy, signed, unsigned, world } = await startForecasts()

interface Row {
  /** The files. They default to the one image policy. */
  documents?: object[]
  /** What the webhooks and the list were made of, if the audit may read the webhooks. */
  synced?: object[]
  /** The webhooks are of a cluster with these settings. */
  syncedFor?: object
  /** The version of the cluster. */
  kubernetes?: string
  /** The image of the workload, and the one in the list. */
  runs?: string
  image?: string
  hash?: string
  hours?: number
  lacksCurrent?: boolean
  refused?: Record<string, number>
  /** The status with which the registry answers. */
  registry?: number
  reason?: string
}

async function toSubject(documents: object[], { kubernetes }: Row, settings: object = cluster) {
  const members = { registries: { plainHttp: [host] } }
  const deployment = await deploymentOf(documents, members, {
    ...settings,
    ...(kubernetes && { kubernetes }),
  })
  return { deployment, cluster: deployment.config.clusters[0]!, hash: nodeHash }
}

/** An API server with a workload, and with the webhooks and the list of `synced`. */
async function serveCluster(row: Row): Promise<KubeTransport> {
  const { documents = [policy()], synced = documents, image = signed.pinned, hours = 0 } = row
  const { lists, passing } = await findVerifiedLists(await toSubject(synced, row))
  const validity = getValidity({ validHours: 24, now: Date.now() + hours * HOUR_MS })
  const entries = [
    { hash: row.hash ?? lists[0]!.hash, name: `shop 1=${image} 0= 0=` },
    ...(row.lacksCurrent ? [] : passing).map(({ hash }) => ({ hash, name: CURRENT_NAME })),
  ]
  const rules = formatRules(entries.map((entry) => ({ ...entry, ...validity })))
  const { role, binding } = JSON.parse(JSON.stringify(createList('prod')))
  const owner = await toSubject(synced, row, row.syncedFor)
  const token = owner.cluster.webhooks?.baseName ? 'x'.repeat(32) : TOKEN
  const { wanted } = await generateObjects(owner, token, undefined)
  const objects = [web(row.runs ?? signed.pinned), { ...role, rules }, binding, ...wanted]
  const serve = serveObjects(objects, (each) => row.refused?.[each])
  const status = { allowed: true, reason: row.reason ?? GRANT_REASON }
  return async (path, init) => {
    if (path.includes('subjectaccessreviews')) return Response.json({ status })
    // The audit of a ValidatingPolicy starts with discovery.
    if (/^\/apis?(\/v1)?$/.test(path)) return Response.json({ groups: [], resources: [] })
    return serve(path, init)
  }
}

const SYNCED = { synced: [policy()] }
const OUTDATED = { synced: [policy({}, 'earlier')] }
const HIDDEN = { refused: { mutatingwebhookconfigurations: 403 }, syncedFor: {} }
const EXEMPT = [policy(), exception({ images: [`${host}/unsigned*`] })]
const RULE = [policy(), validatingDocument()]
const VIOLATED = [policy(), validatingDocument({ validations: [{ expression: 'false' }] })]
const WAIVED = [...VIOLATED, exception({}, 'ValidatingPolicy')]
const SORTS = "object.spec.containers.map(c, c.name).sort()[0] != ''"
const NEWER_RULE = [policy(), validatingDocument({ validations: [{ expression: SORTS }] })]
const NEWER_CONDITION = [
  policy(),
  validatingDocument({ matchConditions: [{ name: 'sorted', expression: SORTS }] }),
]
const SECOND = {
  ...cluster,
  webhooks: { baseName: 'second.test', endpoint: 'https://second.test' },
}

testVariants<[string, Row, string]>(
  [
    ['has the entry', {}, '1 of 1'],
    ['lacks it', { image: unsigned.pinned }, '0 of 1, not-listed'],
    ['has it under other policies', { hash: 'abc' }, '0 of 1, not-listed'],
    ['has let it expire', { hours: -48 }, '0 of 1, not-listed'],
    ['has lost its binding', { refused: { clusterrolebindings: 404 } }, '0 of 1, no-list'],
    ['may not be read', { refused: { clusterroles: 403 } }, 'up to 1 of 1 unread'],
    ['is asked by webhooks that may not be read', HIDDEN, 'up to 1 of 1'],
    [
      'lacks the entry for those',
      { ...HIDDEN, image: unsigned.pinned },
      'up to 0 of 1, not-listed',
    ],
    ['has it while the registry wants a login', { registry: 401 }, '1 of 1'],
    ['has it while the registry is down', { registry: 503 }, '1 of 1'],
    ['lacks it while the registry is down', { registry: 503, hash: 'abc' }, '0 of 1, unavailable'],
    ['is asked by the webhooks', SYNCED, '1 of 1'],
    [
      'is asked for an entry that it lacks',
      { ...SYNCED, image: unsigned.pinned },
      '0 of 1, not-listed',
    ],
    ['is asked by outdated webhooks for an entry that it still has', OUTDATED, '1 of 1'],
    [
      'is asked by them for one that it has lost',
      { ...OUTDATED, hash: 'abc' },
      '0 of 1, not-asked',
    ],
    ['is not asked without the condition', { ...SYNCED, syncedFor: {} }, '0 of 1, not-asked'],
    [
      "is asked only by a second project's webhooks",
      { ...SYNCED, syncedFor: SECOND },
      '0 of 1, not-asked',
    ],
    [
      'is overruled by another grant',
      { ...SYNCED, reason: 'allowed by the platform' },
      '0 of 1, not-granted',
    ],
    [
      'is asked by webhooks that lack an unrelated exception',
      { ...SYNCED, documents: EXEMPT },
      '1 of 1',
    ],
    [
      "is asked by webhooks that lack the workload's exception",
      { ...SYNCED, documents: EXEMPT, runs: unsigned.tagged },
      '0 of 1, not-synced',
    ],
    ['has the entry of a ValidatingPolicy', { documents: RULE, synced: RULE }, '1 of 1'],
    [
      'has it for a validation that only a newer Kubernetes can evaluate',
      { documents: NEWER_RULE, synced: NEWER_RULE, kubernetes: '1.37' },
      '1 of 1',
    ],
    [
      'has it for such a match condition',
      { documents: NEWER_CONDITION, synced: NEWER_CONDITION, kubernetes: '1.37' },
      '1 of 1',
    ],
    [
      'lacks that entry',
      { documents: RULE, synced: RULE, lacksCurrent: true },
      '0 of 1, not-listed',
    ],
    [
      'lacks it, for all that an auditor can see',
      { documents: RULE, lacksCurrent: true },
      '0 of 1, not-listed',
    ],
    ["is asked with a violator's exception", { documents: WAIVED, synced: WAIVED }, '1 of 1'],
    [
      "is asked without a violator's exception",
      { documents: WAIVED, synced: VIOLATED },
      '0 of 1, not-synced',
    ],
  ],
  oneIn(3),
)("the cluster's list %s", async (_, row, expected) => {
  const files = await toSubject(row.documents ?? [policy()], row)
  const { signal } = new AbortController()
  const client = new KubeClient(await serveCluster(row), signal)
  const applied = row.synced && (await checkWebhooks(client, files, 'context'))
  const target = { cluster: files.cluster, connect: async () => client, getWebhooks: () => applied }
  if (row.registry) world.registry.failures.add({ kind: 'status', status: row.registry })
  const { clusters } = await auditClusters(files.deployment, [target], {
    platform: { env: ENV, log: () => undefined, hash: nodeHash, maxBodyBytes: MAX_BODY_BYTES },
    signal,
    forecastOutage: (_, ...rest) => forecastOutage(files, ...rest),
  }).finally(world.reset)
  expect(clusters[0]?.error).toBeUndefined()
  const count = clusters[0]?.replacements
  const bound = count?.isUpperBound ? 'up to ' : ''
  expect(`${bound}${summarize(count)}${count?.listUnread ? ' unread' : ''}`).toBe(expected)
})
