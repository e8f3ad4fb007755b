import { expect, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { auditClusters } from '#functions/fleet/audit.ts'
import { MARK_ANNOTATION } from '#shared/admission/digest-mark.ts'
import { KubeClient, type KubeTransport } from '#shared/cluster/kube-client.ts'
import { objectAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import { LEFT_OUT_ANNOTATION } from '#shared/tools/fleet/digest-map/role.ts'
import { checkWebhooks } from '#shared/tools/fleet/inspect/cluster/other-cluster.ts'
import { generateObjects } from '#shared/tools/fleet/inspect/wanted.ts'
import { NATIVE_KINDS } from '#shared/tools/fleet/native/read.ts'
import { createMap } from '#shared/tools/fleet/rbac/digest-map.ts'
import { createList } from '#shared/tools/fleet/rbac/verified-list.ts'
import { forecastOutage } from '#shared/tools/fleet/verified-list/forecast/count.ts'
import { formatRules, getValidity } from '#shared/tools/fleet/verified-list/role.ts'
import { formatMapRules } from '#shared/tools/webhook/digest-map/format.ts'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { CURRENT_NAME, GRANT_REASON } from '#shared/tools/webhook/verified-list/names.ts'
import { deploymentOf, ENV, TOKEN } from '#test/contract/deploy.ts'
import { storedNamespace } from '#test/fakes/running.ts'
import { ownedPod, serveObjects, storedWorkload } from '#test/fakes/workloads.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { validatingDocument } from '#test/shared/policy/documents.ts'
import {
  deployed,
  exception,
  PINNED,
  startForecasts,
  summarize,
  web,
} from './verified-list-setup.ts'

const { host, policy, signed, unsigned, world, run } = await startForecasts()

/** Pushes a signed image, and moves its tag to another build. */
async function pushMoved(name: string, isSigned: boolean) {
  const old = await world.push(name, ['release'])
  const descriptor = await pushImage(old.target, { text: 'next', tag: '1.0' })
  const image = { descriptor, reference: old.reference }
  if (isSigned) await signImage(old.target, image, [world.signers.release], 'tag')
  return { ...old, next: descriptor.digest }
}

const moved = await pushMoved('moved', true)
const spoiled = await pushMoved('spoiled', false)
/** The same registry under another name. */
const ALIAS = host.replace('127.0.0.1', 'localhost')
const aliased = moved.tagged.replace(host, ALIAS)
const twin = signed.tagged.replace(host, ALIAS)
const gone = { tagged: `${signed.reference}:gone`, digest: signed.digest }

const KEY = { pin: 'pods', kubernetes: '1.37', replacements: { validHours: 24, tags: true } }
const NO_KEY = { pin: 'pods', replacements: { validHours: 24 } }
const USED = (tag: string) => ({ annotations: { [MARK_ANNOTATION]: `used ${tag}` } })

interface Row {
  documents?: object[]
  settings?: object
  /** The settings that the cluster's webhooks were made with. */
  synced?: object
  image?: { tagged: string; digest: string }
  /** The workload, which defaults to a Deployment whose Pod mutate has pinned. */
  objects?: JsonObject[]
  /** The digests on the list, and the owner in the map. */
  listed?: string[]
  owner?: string
  /** A second tag of the Pod, with the same digests. */
  second?: string
  leftOut?: string
  lacks?: string
  /** Replaces the selectors of the binding. */
  matchResources?: object
  /** The cluster's other admission policies. */
  native?: JsonObject[]
  refused?: string
  /** Replaces the timeout of every applied webhook. */
  timeoutSeconds?: number
  registry?: number
}

async function toSubject({ documents = [policy()] }: Row, settings: object) {
  const deployment = await deploymentOf(
    documents,
    { registries: { plainHttp: [host, ALIAS] } },
    settings,
  )
  return { deployment, cluster: deployment.config.clusters[0]!, hash: nodeHash }
}

const ADMISSION = 'admissionregistration.k8s.io'
const toResource = (kind: string) => ({ kind, name: `${kind.toLowerCase()}s`, verbs: ['list'] })
const DISCOVERY: Record<string, object> = {
  '/apis': { groups: [{ name: ADMISSION, versions: [{ groupVersion: `${ADMISSION}/v1` }] }] },
  '/api/v1': { resources: [] },
  [`/apis/${ADMISSION}/v1`]: {
    resources: NATIVE_KINDS.flatMap((kind) => [kind, `${kind}Binding`]).map(toResource),
  },
  '/version': { major: '1', minor: '37', gitVersion: 'v1.37.2' },
}

/** An API server with a workload, the webhooks, the list and the map. */
async function serveCluster(row: Row): Promise<KubeTransport> {
  const { image = signed, listed = [image.digest], owner = 'uid-web-1', leftOut = '' } = row
  const { tagged: tag, digest } = image
  const subject = await toSubject(row, row.synced ?? row.settings ?? KEY)
  const { lists, passing } = await findVerifiedLists(subject)
  const tags = row.second ? [tag, row.second] : [tag]
  const pin = (by: string) => tags.map((each) => `${each}@${by}`)
  const names = listed.map((each) => `shop ${tags.length}=${pin(each).join()} 0= 0=`)
  // A Pod without a covered image needs an entry too.
  names.push('shop 0= 0= 0=')
  const entries = [
    ...lists.flatMap(({ hash }) => names.map((name) => ({ hash, name }))),
    ...passing.map(({ hash }) => ({ hash, name: CURRENT_NAME })),
  ].map((entry) => ({ ...entry, ...getValidity({ validHours: 24, now: Date.now() }) }))
  const [list, map] = JSON.parse(JSON.stringify([createList('prod'), createMap(subject.cluster)]))
  list.role.rules = formatRules(entries)
  map.role.rules = formatMapRules(tags.map((tag) => ({ namespace: 'shop', owner, tag, digest })))
  map.role.metadata.annotations = { [LEFT_OUT_ANNOTATION]: leftOut }
  Object.assign(map.binding.spec.matchResources, row.matchResources)
  delete map[row.lacks ?? '']
  const { wanted } = await generateObjects(subject, TOKEN, undefined)
  const withTimeout = (key: string, value: unknown) =>
    (key === 'timeoutSeconds' && row.timeoutSeconds) || value
  const objects: JsonObject[] = [
    storedNamespace('shop'),
    ...(row.objects ?? deployed(tag, [`${tag}@${digest}`], PINNED)),
    ...[list, map].flatMap((each) => Object.values<JsonObject>(each)),
    ...(row.native ?? []),
    ...JSON.parse(JSON.stringify(wanted, withTimeout)),
  ]
  const serve = serveObjects(objects)
  const status = { allowed: true, reason: GRANT_REASON }
  return async (address, init) => {
    const [path = ''] = address.split('?')
    if (row.refused && path.includes(row.refused)) return Response.json({}, { status: 403 })
    if (path.includes('subjectaccessreviews')) return Response.json({ status })
    return path in DISCOVERY ? Response.json(DISCOVERY[path]) : serve(address, init)
  }
}

async function audit(row: Row) {
  const files = await toSubject(row, row.settings ?? KEY)
  const { signal } = new AbortController()
  const client = new KubeClient(await serveCluster(row), signal)
  const applied = await checkWebhooks(client, files, 'context')
  const target = { cluster: files.cluster, connect: async () => client, getWebhooks: () => applied }
  if (row.registry) world.registry.failures.add({ kind: 'status', status: row.registry })
  const { clusters } = await auditClusters(files.deployment, [target], {
    platform: { env: ENV, log: () => undefined, hash: nodeHash, maxBodyBytes: MAX_BODY_BYTES },
    signal,
    forecastOutage: (_, ...rest) => forecastOutage(files, ...rest),
  }).finally(world.reset)
  expect(clusters[0]?.error).toBeUndefined()
  return clusters[0]!
}

const auditing = (failurePolicy: string, more = {}) =>
  policy({ validationActions: ['Audit'], failurePolicy, ...more }, 'trial')
const UNMARKED = `!('${MARK_ANNOTATION}' in object.metadata.?annotations.orValue({}))`
const rule = (expression: string) => validatingDocument({ validations: [{ expression }] })
const HAS_DIGESTS = "object.spec.containers.all(c, c.image.contains('@'))"
const native = (expression: string) => {
  const common = { apiVersion: `${ADMISSION}/v1`, metadata: { name: 'gate' } }
  const pods = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }
  const spec = { matchConstraints: { resourceRules: [pods] }, validations: [{ expression }] }
  const bound = { policyName: 'gate', validationActions: ['Deny'] }
  return [
    { ...common, kind: 'ValidatingAdmissionPolicy', spec },
    { ...common, kind: 'ValidatingAdmissionPolicyBinding', spec: bound },
  ]
}
const ELSEWHERE = { namespaceSelector: { matchLabels: { team: 'other' } } }
const OPERATED = [ownedPod('db', [signed.pinned], USED(signed.tagged))]
const OPERATED_PAIR = ownedPod('db', ['other.test/app:1', signed.tagged])
const OF_BOTH = policy({ matchImageReferences: [{ glob: `${host}/*` }, { glob: `${ALIAS}/*` }] })
const TWO_TAGS = [storedWorkload('ReplicaSet', 'web-1', [moved.tagged, aliased])]
const SIGNED_SIDECAR = deployed(signed.tagged, [signed.pinned, `${twin}@${signed.digest}`], PINNED)
const SIDECAR = deployed('other.test/app:1', ['other.test/app:1', signed.pinned], PINNED)
const UNCOVERED = 'other.test/app:1'
const IDLE = deployed(signed.tagged, [])
  .slice(0, 2)
  .map((each) => ({ ...each, spec: { ...objectAt(each, 'spec'), replicas: 0 } }))
const creating = {
  apiGroups: [''],
  apiVersions: ['v1'],
  operations: ['CREATE'],
  resources: ['pods'],
}
const injector = (selectors = {}) => ({
  apiVersion: `${ADMISSION}/v1`,
  kind: 'MutatingWebhookConfiguration',
  metadata: { name: 'mesh' },
  webhooks: [{ name: 'inject.mesh.test', rules: [creating], ...selectors }],
})
const INJECTOR = injector()
const neighbour = (sidecars: string[], name = 'next', labels = {}) => [
  storedWorkload('Deployment', name, [UNCOVERED], { labels }),
  storedWorkload('ReplicaSet', `${name}-1`, [UNCOVERED], {
    labels,
    owner: ['apps/v1', 'Deployment', name],
  }),
  ownedPod(`${name}-1-a`, [UNCOVERED, ...sidecars.map((each) => `${each}0`)], {
    labels,
    owner: ['apps/v1', 'ReplicaSet', `${name}-1`],
  }),
]
const OF_SCALING = validatingDocument({
  matchConstraints: {
    resourceRules: [
      { ...creating, apiGroups: ['apps'], operations: ['UPDATE'], resources: ['replicasets'] },
    ],
  },
  validations: [{ expression: "request.userInfo.username != 'x' && time.now().getHours() < 25" }],
})

// biome-ignore format: one row for each case
testVariants<[string, Row, string]>([
  ['is mapped and listed', {}, '1 of 1'],
  ["is in an operator's Pod", { objects: OPERATED, owner: 'uid-db' }, '1 of 1'],
  ["has only a fallback, in one container of an operator's Pod", { objects: [OPERATED_PAIR], owner: '~' }, '1 of 1'],
  ['may have been injected there', { objects: [OPERATED_PAIR, INJECTOR], owner: '~' }, '0 of 1, not-mapped'],
  ['may have been injected there, and is mapped for the owner', { objects: [OPERATED_PAIR, INJECTOR], owner: 'uid-db' }, '1 of 1'],
  ["has only a fallback, in the only container of an operator's Pod", { objects: [...OPERATED, INJECTOR], owner: '~' }, '1 of 1'],
  ['is injected', { objects: SIDECAR }, '1 of 1, risk injected-image'],
  ['has an injected tag beside it', { documents: [OF_BOTH], second: twin, objects: SIGNED_SIDECAR }, '1 of 1, risk injected-image'],
  ['is mapped for another owner', { owner: 'other' }, '0 of 1, not-mapped'],
  ['is neither mapped nor listed', { owner: 'other', listed: [] }, '0 of 1, not-mapped'],
  ['is mapped, and not listed', { listed: [] }, '0 of 1, not-listed'],
  ['has found no room in the map', { owner: 'other', leftOut: '1' }, '0 of 1, map-full'],
  ['has no ReplicaSet yet', { objects: [web(signed.tagged)] }, '0 of 1, no-owner'],
  ['has a made-up owner', { objects: [ownedPod('a b', [signed.pinned], USED(signed.tagged))] }, '0 of 1, invalid-owner'],
  ['has moved since the refresh', { image: moved }, '0 of 1, not-listed'],
  ['has moved, and both builds are listed', { image: moved, listed: [moved.digest, moved.next] }, '1 of 1'],
  ['has moved in two registries', { documents: [OF_BOTH], image: moved, second: aliased, objects: TWO_TAGS, listed: [moved.digest, moved.next] }, '0 of 1, moved-tags'],
  ['has moved to an unsigned build', { image: spoiled }, '0 of 1, rejected signed'],
  ['was deleted', { image: gone }, '0 of 1, missing-tag'],
  ['cannot be resolved', { registry: 401 }, 'up to 1 of 1'],
  ['cannot be resolved, and is not mapped', { registry: 401, owner: 'other' }, '0 of 1, unavailable'],
  ['lacks the role', { lacks: 'role' }, '0 of 1, no-map'],
  ['lacks the binding', { lacks: 'binding' }, '0 of 1, no-map'],
  ['is left out by a changed binding', { matchResources: ELSEWHERE }, '0 of 1, map-skipped'],
  ['meets a twin that takes longer than the API server waits', { timeoutSeconds: 17 }, '0 of 1, timeouts'],
  ['meets webhooks without a twin', { synced: NO_KEY }, '0 of 1, map-not-synced'],
  ['is in a map that may not be read', { owner: 'other', refused: 'countersign-digests' }, 'up to 1 of 1 unread'],
  ['has a policy that may not be read', { refused: 'admissionpolic' }, 'up to 1 of 1'],
  ['is scaled to zero', { objects: IDLE }, '1 of 1'],
  ['is scaled to zero under an injector', { objects: [...IDLE, INJECTOR] }, '0 of 1, unknown-injector'],
  ['is so under the injector of another namespace', { objects: [...IDLE, injector(ELSEWHERE)] }, '1 of 1'],
  ['is so beside a Pod that the injector has left alone', { objects: [...IDLE, INJECTOR, ...neighbour([])] }, '2 of 2'],
  ['is so beside a Pod that it has injected', { objects: [...IDLE, INJECTOR, ...neighbour([UNCOVERED])] }, '1 of 2, unknown-injector'],
  ['is so beside a Pod that has opted out', { objects: [...IDLE, INJECTOR, ...neighbour([UNCOVERED]), ...neighbour([], 'out', { inject: 'false' })] }, '2 of 3, unknown-injector'],
  ['is scaled to zero under a policy that reads who scales', { objects: IDLE, documents: [policy(), OF_SCALING] }, '0 of 1, scaling rule'],
  ['has a policy without verifyDigest', { documents: [policy({ validationConfigurations: { verifyDigest: false } })] }, '0 of 1, map-policy signed'],
  ['also has a policy that audits and asks to fail closed', { documents: [policy(), auditing('Fail')] }, '1 of 1'],
  ['also has one that audits and fails open', { documents: [policy(), auditing('Ignore')] }, '1 of 1'],
  ['also has one that audits with a long timeout', { documents: [policy(), auditing('Ignore', { webhookConfiguration: { timeoutSeconds: 30 } })] }, '1 of 1'],
  ['also has one that denies and fails open', { documents: [policy(), validatingDocument({ validations: [{ expression: 'true' }], failurePolicy: 'Ignore', webhookConfiguration: { timeoutSeconds: 30 } })] }, '0 of 1, map-timeouts signed'],
  ['also has one that audits, with the advised settings', { documents: [policy(), auditing('Ignore', { webhookConfiguration: { timeoutSeconds: 5 } })] }, '1 of 1'],
  ['must have a digest for a ValidatingPolicy', { documents: [policy(), rule(HAS_DIGESTS)] }, '1 of 1'],
  ['gets a mark that a ValidatingPolicy denies', { documents: [policy(), rule(UNMARKED)] }, '0 of 1, map-mark rule'],
  ['must have a digest for a native policy', { native: native(HAS_DIGESTS) }, '1 of 1'],
  ['gets a mark that a native policy denies', { native: native(UNMARKED) }, '0 of 1, native-refusal gate'],
], oneIn(3))('a tag that %s', async (_, row, expected) => {
  const { replacements: count } = await audit(row)
  const bound = count?.isUpperBound ? 'up to ' : ''
  expect(`${bound}${summarize(count)}${count?.mapUnread ? ' unread' : ''}`).toBe(expected)
  expect(JSON.stringify(count?.blocked)).not.toMatch(/pin: workloads|restart/)
})

test('without the key, the advice names it on a cluster that serves the policy', async () => {
  const { replacements } = await audit({ settings: NO_KEY })
  expect(replacements?.blocked).toMatchObject([
    { reason: 'pin-pods', fix: expect.stringMatching(/^set replacements\.tags: true/) },
  ])
})

test.each([
  ["an operator's Pod", (tag: string, pinned: string) => [ownedPod('db', [pinned], USED(tag))]],
  ['a template that has the digest too', (_: string, pinned: string) => [web(pinned)]],
])('an exception with the exact tag of %s counts until the tag moves', async (_, create) => {
  const listBlocked = async ({ tagged, digest }: typeof gone) => {
    const documents = [policy(), exception({ images: [tagged] })]
    const objects = create(tagged, `${tagged}@${digest}`)
    return (await audit({ objects, documents })).replacements?.blocked
  }
  expect(await listBlocked(unsigned)).toMatchObject([{ reason: 'not-listed' }])
  expect(await listBlocked({ ...unsigned, tagged: signed.tagged })).toMatchObject([
    {
      reason: 'exception',
      message: expect.stringContaining('it names only the tag'),
      fix: expect.stringMatching(/^write the patterns 'REPOSITORY:\*' and 'REPOSITORY@\*'/),
    },
  ])
})

test('an old map hides no tag that has moved to an unsigned build, and needs no right', async () => {
  const found = await audit({ image: spoiled, refused: 'countersign-digests' })
  expect(found.workloads[0]?.findings.map(({ type }) => type)).toEqual(['cannot-restart'])
  expect(found.nativePolicies).toBeUndefined()
})

const usedBy = ({ tagged, digest }: typeof gone) =>
  deployed(tagged, [`${tagged}@${digest}`], USED(tagged))
const finish = (each: JsonObject) =>
  each.kind === 'Pod' ? { ...each, status: { phase: 'Succeeded' } } : each

// biome-ignore format: one row for each case
testVariants<[string, Row, object[]]>([
  ['is still current', { objects: usedBy(signed) }, []],
  ['has been overtaken', { objects: usedBy(moved) }, [{ type: 'moved-tag', pods: ['web-1-a'], images: [{ digest: moved.digest }], tagDigest: moved.next }]],
  ['has been overtaken, in a Pod that has finished', { objects: usedBy(moved).map(finish) }, [{ type: 'moved-tag', pods: ['web-1-a'], message: expect.stringMatching(/^1 finished Pod/), fix: expect.stringMatching(/^run that work again/) }]],
  ['has lost its tag', { objects: usedBy(gone) }, [{ type: 'moved-tag' }]],
  ['cannot be compared', { objects: usedBy(moved), registry: 401 }, [{ type: 'unchecked-tag' }]],
  ['is claimed for an image that no policy covers', { objects: usedBy({ ...gone, tagged: 'other.test/app:1' }) }, []],
], oneIn(3))('a digest from the map that %s', async (_, row, expected) => {
  const { warnings = [] } = (await audit(row)).workloads[0]!
  expect(warnings.filter(({ type }) => type.endsWith('-tag'))).toMatchObject(expected)
})

test('the text names the owner and both digests, and the exit code stays 0', async () => {
  const { code, out } = await run(usedBy(moved), { policies: [policy()], cluster: KEY })
  const said = out.replaceAll(/\s+/g, ' ')
  expect(said).toContain('warning shop/Deployment/web')
  expect(said).toContain(`1 Pod (web-1-a) got ${moved.digest} from the digest map`)
  expect(said).toContain(`now points to ${moved.next}`)
  expect(said).toContain('1 of 1 workload would come back')
  expect(said).toContain('the digest map was not read: a dump does not include it')
  expect(code).toBe(0)
})
