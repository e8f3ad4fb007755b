import { expect, test } from 'vitest'
import { parseConfig } from '#cli/config/parse.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { KubeClient } from '#shared/cluster/kube-client.ts'
import type { JsonObject } from '#shared/json.ts'
import { generateObjects } from '#shared/tools/fleet/inspect/wanted.ts'
import { createList } from '#shared/tools/fleet/rbac/verified-list.ts'
import { examineVerifiedList, listObstacles } from '#shared/tools/fleet/status/verified-list.ts'
import { formatRules, getValidity, HOUR_MS } from '#shared/tools/fleet/verified-list/role.ts'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { GRANT_REASON } from '#shared/tools/webhook/verified-list/names.ts'
import { having, minimal } from '#test/cli/config/parse-setup.ts'
import { deploymentOf, TOKEN } from '#test/functions/policy-bundle/setup.ts'
import { policyDocument, validatingDocument } from '#test/shared/policy/documents.ts'

const now = Date.parse('2027-01-01T09:30:00Z')
const replacements = { validHours: 24 }
const config = {
  ...parseConfig(having('clusters.0', { ...minimal.clusters[0], replacements })),
}
const commands = { kubectl: 'kubectl', sync: 'sync', update: 'run `sync`', doctor: 'doctor' }

async function subjectOf(...documents: object[]) {
  const deployment = await deploymentOf(documents, config)
  return { deployment, cluster: config.clusters[0]!, hash: nodeHash }
}

const subject = await subjectOf(policyDocument())
const { hash } = (await findVerifiedLists(subject)).lists[0]!
const { wanted } = await generateObjects(subject, TOKEN, undefined)
const { binding: BINDING } = createList('prod')

/** An entry that passed some hours ago. */
const entry = (name: string, hours = 0, own = hash) => ({
  hash: own,
  name,
  ...getValidity({ ...replacements, now: now - hours * HOUR_MS }),
})
const listing = (...entries: ReturnType<typeof entry>[]) => ({ rules: formatRules(entries) })

interface Cluster {
  /** The object, or the status with which the API server answers. */
  role?: object | number
  binding?: object | number
  webhooks?: readonly JsonObject[]
  review?: object | number
  /** The review of a name that is not listed. */
  unlisted?: object
}

const answering = (allowed: boolean, reason: string) => ({ status: { allowed, reason } })
const GRANTED = answering(
  true,
  `${GRANT_REASON}to ServiceAccount "verified-images/countersign-system"`,
)
const NOT_GRANTED = ['fail replacements-not-granted']

function judge({
  role = listing(entry('a')),
  binding = BINDING,
  webhooks = wanted,
  review = GRANTED,
  unlisted = answering(false, ''),
}: Cluster) {
  const client = new KubeClient(async (path, init) => {
    if (String(init?.body).includes('"unlisted"')) return Response.json(unlisted)
    const ofRbac = path.includes('/clusterroles/') ? role : binding
    const found = path.includes('/subjectaccessreviews') ? review : ofRbac
    if (typeof found !== 'number') return Response.json(found)
    return Response.json({ kind: 'Status', code: found, message: 'no' }, { status: found })
  }, new AbortController().signal)
  return examineVerifiedList({ ...subject, client, commands, now }, replacements, webhooks)
}

test('a missing role is named, with what that means', async () => {
  expect((await judge({ role: 404 })).problems).toMatchObject([
    {
      message: 'ClusterRole countersign-verified is missing, so no Pod comes back during an outage',
    },
  ])
})

test.each<[string, Cluster, object, string[]]>([
  [
    'holds until its first entry expires',
    { role: listing(entry('a'), entry('b', 2)) },
    { state: 'in-force', entries: 2, outdated: 0, until: '2027-01-02T07:00:00Z' },
    [],
  ],
  ['is unused behind static webhooks', { webhooks: [] }, { state: 'unused' }, []],
  [
    'is about to run out',
    { role: listing(entry('a', 12)) },
    { state: 'in-force', until: '2027-01-01T21:00:00Z' },
    ['note replacements-end'],
  ],
  [
    'has expired',
    { role: listing(entry('a', 24)) },
    { state: 'expired', entries: 0 },
    ['fail replacements-end'],
  ],
  ['was never refreshed', { role: {} }, { state: 'empty' }, ['note replacements-empty']],
  [
    'has only entries of other policies',
    { role: listing(entry('a', 0, 'older')) },
    { state: 'empty', entries: 0, outdated: 1 },
    ['note replacements-outdated'],
  ],
  [
    'has a rule for every name',
    { role: { rules: [{ ...listing(entry('a')).rules[0], resourceNames: [] }] } },
    { state: 'empty' },
    ['fail replacements-edited'],
  ],
  ['has no role', { role: 404 }, { state: 'missing' }, ['fail replacements-missing']],
  ['has no binding', { binding: 404 }, { state: 'unbound' }, ['fail replacements-missing']],
  [
    'is bound to somebody else',
    { binding: { ...BINDING, subjects: [] } },
    { state: 'unbound' },
    ['fail replacements-missing'],
  ],
  [
    'is asked for by no webhook',
    { webhooks: [{ kind: 'ValidatingWebhookConfiguration', webhooks: [{ name: 'a' }] }] },
    { state: 'unused', entries: 1 },
    [],
  ],
  [
    'another binding grants first',
    { review: answering(true, 'RBAC: allowed by ClusterRoleBinding "all"') },
    { state: 'unused' },
    NOT_GRANTED,
  ],
  [
    'an authorizer allows without a reason',
    { review: answering(true, '') },
    { state: 'unused' },
    NOT_GRANTED,
  ],
  [
    'a wildcard grants too',
    { unlisted: answering(true, 'RBAC: allowed by ClusterRoleBinding "all"') },
    { state: 'unused' },
    NOT_GRANTED,
  ],
  [
    'comes before an authorizer that allows all',
    { unlisted: answering(true, '') },
    { state: 'in-force' },
    [],
  ],
  ['an authorizer denies', { review: answering(false, 'no') }, { state: 'unused' }, NOT_GRANTED],
  [
    'this login may not review',
    { review: 403 },
    { state: 'in-force' },
    ['note replacements-unread'],
  ],
  ['cannot be reviewed', { review: 400 }, { state: 'in-force' }, ['note replacements-unread']],
  ['may not be read', { role: 403 }, { state: 'unknown' }, ['unknown replacements-unread']],
  [
    'has a binding that may not be read',
    { binding: 403 },
    { state: 'unknown', entries: 1 },
    ['unknown replacements-unread'],
  ],
])('status judges a list that %s', async (_, cluster, expected, types) => {
  const { list, problems } = await judge(cluster)
  expect(list).toMatchObject(expected)
  expect(problems.map(({ level, type }) => `${level} ${type}`)).toEqual(types)
})

test('status names the policies that stand in the way, once for each reason', async () => {
  const timed = { validations: [{ expression: 'time.now().getHours() < 18' }] }
  const rules = [
    validatingDocument(timed, 'labels'),
    validatingDocument(timed, 'limits'),
    validatingDocument({ ...timed, failurePolicy: 'Ignore' }, 'open'),
    validatingDocument({}, 'plain'),
  ]
  const { obstacles, problems } = await listObstacles(await subjectOf(policyDocument(), ...rules))
  expect(obstacles).toEqual(
    ['labels', 'limits'].map((policy) => ({
      kind: 'ValidatingPolicy',
      policy,
      reason: 'validating-policy',
    })),
  )
  expect(problems).toMatchObject([
    {
      level: 'note',
      message: expect.stringContaining('each of the policies labels, limits blocks'),
      fix: expect.stringMatching(
        /^move that check to a policy with evaluation.admission.enabled: false/,
      ),
    },
  ])
})
