import { chmodSync, readFileSync } from 'node:fs'
import { createServer } from 'node:https'
import { json } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { parse, stringify } from 'yaml'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { getName } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { createBreakGlassPolicies } from '#shared/tools/fleet/rbac/break-glass.ts'
import { createMap } from '#shared/tools/fleet/rbac/digest-map.ts'
import { createList } from '#shared/tools/fleet/rbac/verified-list.ts'
import { toPlural } from '#shared/tools/plural.ts'
import { hashOf } from '#test/fakes/review.ts'
import { storedNamespace } from '#test/fakes/running.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { CLUSTERS_SAYS } from '#test/sentences/clusters.ts'
import { STATUS_SAYS } from '#test/sentences/status.ts'
import { POD_RULE, policyDocument } from '#test/shared/tools/webhook/policies.ts'
import { countersign } from '../../harness.ts'
import { scratch } from '../simulate/scratch.ts'

// What the commands say. test/cluster/clusters.test.ts checks what they do to a real API server.

const NAME = 'kubernetes.io/metadata.name'
const TOKEN = 't'.repeat(32)
const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })

interface Given {
  objects?: JsonObject[]
  /** Members of the entry `prod`. */
  entry?: object
  /** Why the API server refuses a write. */
  refusal?: string
  answer?: string
  /** Members of the config. */
  config?: object
  /** What the API server answers at `/version`. */
  version?: object
  servesMap?: boolean
}

const namespace = (name: string) => storedNamespace(name, { [NAME]: name })

/** The contexts `prod` and `alias` lead to one cluster, `lab` to another, and `gone` to none. */
async function runIn(line: string, given: Given = {}) {
  const { objects = [], entry, refusal, answer, config, version, servesMap = true } = given
  const api = createServer(tls, async (request, response) => {
    const path = request.url!.split('?')[0]!
    const send = (body: unknown, status = 200) =>
      response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body))
    const fail = (code: number, message: string, reason?: string) =>
      send({ kind: 'Status', code, message, reason, details: { name: 'any' } }, code)
    if (path.endsWith('/version')) return send({ gitVersion: 'v1.36.0', ...version })
    if (path.endsWith('/admissionregistration.k8s.io/v1'))
      return send({ resources: servesMap ? [{ name: 'mutatingadmissionpolicies' }] : [] })
    if (request.method === 'POST') return send({ status: { allowed: true } })
    if (request.method !== 'GET') return refusal ? fail(422, refusal) : send(await json(request))
    const system = { kind: 'Namespace', metadata: { name: 'kube-system', uid: path.split('/')[1] } }
    const all = [system, namespace('default'), ...objects] as JsonObject[]
    const toCollection = ({ kind }: JsonObject) => `/${toPlural(String(kind))}`
    const found = all.find((each) => path.endsWith(`${toCollection(each)}/${getName(each)}`))
    if (found) return send(found)
    if (!/\/[a-z]+s$/.test(path)) return fail(404, 'not found', 'NotFound')
    return send({ metadata: {}, items: all.filter((each) => path.endsWith(toCollection(each))) })
  })
  onTestFinished(() => closeServer(api))
  const server = `https://127.0.0.1:${await listenLocally(api)}`
  const trust = { 'certificate-authority-data': btoa(tls.ca) }
  const view = (name: string) =>
    `echo '${JSON.stringify({ clusters: [{ cluster: { server: `${server}/${name}`, ...trust } }] })}'`
  const folder = scratch({
    kubectl: `#!/bin/sh
case "$*" in
*get-contexts*) printf 'prod\\nalias\\nlab\\n';;
*=prod|*=alias) ${view('prod')};;
*=lab) ${view('lab')};;
*) exit 1;;
esac
`,
    'policies/a.yaml': JSON.stringify(policyDocument({})),
    'countersign.yaml': stringify({
      policies: 'policies',
      endpoint: 'https://admission.test',
      pin: 'pods',
      outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
      clusters: [
        { name: 'prod', tokens: [hashOf(TOKEN)], ...entry },
        { name: 'other', tokens: [hashOf('other')] },
      ],
      ...config,
    }),
  })
  chmodSync(folder.at('kubectl'), 0o700)
  const args = ['clusters', ...line.split(' '), '--config', folder.at('countersign.yaml')]
  const env = { PATH: folder.at('.'), HOME: folder.at('.') }
  const { out, err } = await countersign(args, { env, ...(answer && { ask: async () => answer }) })
  return { said: out + err, read: (name: string) => readFileSync(folder.at(name), 'utf8') }
}

const run = async (line: string, given?: Given) => (await runIn(line, given)).said

const validating = (metadata: JsonObject, webhook: JsonObject) => ({
  apiVersion: 'admissionregistration.k8s.io/v1',
  kind: 'ValidatingWebhookConfiguration',
  metadata,
  webhooks: [{ name: 'a.example.com', rules: [POD_RULE], failurePolicy: 'Fail', ...webhook }],
})
const calling = (host: string, token: string) => ({
  clientConfig: { url: `https://${host}/v1/prod/${token}/ivpol/validate` },
})

const FROM_FLUX = validating(
  { name: 'validate.countersign.dev', labels: { 'kustomize.toolkit.fluxcd.io/name': 'a' } },
  calling('admission.test', TOKEN),
)
const WITH_LIST = validating(
  { name: 'validate.first.test' },
  {
    ...calling('first.test', 'x'.repeat(32)),
    matchConditions: [{ name: 'listed', expression: "request.name != 'verified.countersign.dev'" }],
  },
)
const CILIUM = [
  namespace('cilium'),
  { kind: 'DaemonSet', metadata: { name: 'cilium', namespace: 'cilium' } },
]
const OF_LIBRARY = {
  kind: 'ValidatingAdmissionPolicyBinding',
  metadata: { name: 'countersign-baseline-a', labels: { 'countersign.dev/library': 'baseline' } },
}
const LISTED = { replacements: { validHours: 24 } }
const GP_11 = "ValidatingAdmissionPolicy 'countersign-rbac-wildcards' denied request"
const LIST = 'add prod --with replacements --dry-run'

// biome-ignore format: one row per line
testVariants<[string, string | RegExp, Given?]>([
  ['add lab', CLUSTERS_SAYS.needsYes],
  ['add lab', CLUSTERS_SAYS.nothingChanged, { answer: 'n' }],
  ['add --all --dry-run', CLUSTERS_SAYS.sameCluster('alias')],
  ['add prod --dry-run', CLUSTERS_SAYS.covers('cilium'), { objects: CILIUM }],
  ['add', CLUSTERS_SAYS.noNames],
  ['add nowhere', CLUSTERS_SAYS.noContext('nowhere')],
  ['add Lab --context lab', CLUSTERS_SAYS.invalidName],
  ['add again --context prod', CLUSTERS_SAYS.knownAs('prod')],
  ['add prod --context lab', CLUSTERS_SAYS.nameTaken('prod', 'prod')],
  ['add prod --with pull-secrets', CLUSTERS_SAYS.needsNamespaces],
  ['add prod --with pull-secrets --pull-secret-namespaces default', CLUSTERS_SAYS.needsSecondFactor],
  ['add prod --with controller --test-namespace absent', CLUSTERS_SAYS.noNamespace('absent')],
  ['add prod --with controller', CLUSTERS_SAYS.notOurs, { objects: [namespace('countersign-system')] }],
  ['add prod --with controller,replacements --dry-run', CLUSTERS_SAYS.earlierLibrary, { refusal: GP_11 }],
  [LIST, CLUSTERS_SAYS.createsList],
  [LIST, CLUSTERS_SAYS.tagsDoNotComeBack, { servesMap: false }],
  [LIST, CLUSTERS_SAYS.tooOldForMap, { entry: { replacements: { tags: true } }, servesMap: false }],
  [LIST, 'replacements.tags is not set, because the cluster refuses', { refusal: 'no' }],
  [LIST, CLUSTERS_SAYS.oneList, { objects: [WITH_LIST] }],
  ['add prod --with controller --dry-run', CLUSTERS_SAYS.restoreList, { entry: LISTED, objects: [{ kind: 'ClusterRole', metadata: { name: 'countersign-verified' } }] }],
  ['add lab --yes', /could not be set up .*: no .*have an administrator.*lab: saved/s, { refusal: 'no' }],
  ['remove nowhere', CLUSTERS_SAYS.noCluster('nowhere')],
  ['remove prod', CLUSTERS_SAYS.managedByFlux, { objects: [FROM_FLUX] }],
  ['remove prod', CLUSTERS_SAYS.hasImageReviews, { entry: { imageReview: true } }],
  ['remove prod', CLUSTERS_SAYS.configOnly, { entry: { context: 'gone' } }],
  ['remove prod --dry-run', CLUSTERS_SAYS.libraryStays, { objects: [OF_LIBRARY] }],
  ['remove prod --dry-run', '(countersign-baseline-*): to delete the bindings, run `kubectl --context alias delete', { objects: [OF_LIBRARY], entry: { context: 'alias' } }],
  ['remove prod --config-only --yes', CLUSTERS_SAYS.blocksPods],
], oneIn(3))('clusters %s says %s', async (...[line, says, given]) => {
  expect(await run(line, given)).toMatch(says)
})

test.each([
  ['', CLUSTERS_SAYS.excludeController('kyverno')],
  [' --no-exclusions', CLUSTERS_SAYS.coverController('kyverno')],
])('clusters add%s names the namespace of another admission controller', async (flags, says) => {
  const webhook = {
    clientConfig: { service: { namespace: 'kyverno', name: 'a' } },
    namespaceSelector: {
      matchExpressions: [{ key: NAME, operator: 'NotIn', values: ['kyverno'] }],
    },
  }
  const objects = [namespace('kyverno'), validating({ name: 'others' }, webhook)]
  const said = await run(`add lab --dry-run${flags}`, { objects })
  expect(said.match(CLUSTERS_SAYS.otherControllers)).toEqual([says])
})

test.each([
  ['add lab --yes', 'deploy', {}],
  ['add prod --yes', 'grant', { kubernetes: '1.36', server: 'https://prod.test' }],
  ['add prod --with replacements --yes', 'run', { ...LISTED, kubernetes: '1.36' }],
])('the step after clusters %s is to %s', async (line, next, entry) => {
  const said = await run(line, { entry })
  expect(CLUSTERS_SAYS.next.exec(said)?.[1], said).toBe(next)
})

test(
  'the step after clusters add is a commit if Flux applies the webhooks',
  FULL_ONLY,
  async () => {
    const given = { entry: { ...LISTED, kubernetes: '1.36' }, objects: [FROM_FLUX] }
    expect(await run('add prod --with replacements --yes', given)).toMatch(
      /^Next: generate .*--cluster prod`.*commit them for Flux's Kustomization a\.$/m,
    )
  },
)

const NO_TOKEN = '0'.repeat(64)

test.each<[string, clusters: unknown, names: string[], line?: string]>([
  ['no clusters', undefined, ['prod']],
  ['clusters without a value', null, ['prod']],
  ['an empty list of clusters', [], ['prod', 'lab'], 'add --all'],
  ['a cluster without tokens', [{ name: 'prod' }], ['prod']],
  ['the hash of an example', [{ name: 'prod', tokens: [NO_TOKEN] }], ['prod']],
  ['a placeholder without tokens', [{ name: 'my-cluster' }], ['prod']],
  [
    'two clusters without tokens',
    [{ name: 'prod', tokens: [] }, { name: 'lab' }],
    ['prod', 'lab'],
    'add --all',
  ],
])('clusters add completes a config with %s', async (...[, clusters, names, line = 'add prod']) => {
  const { said, read } = await runIn(`${line} --yes`, { config: { clusters } })
  expect(CLUSTERS_SAYS.next.exec(said)?.[1], said).toBe('deploy')
  expect(parse(read('countersign.yaml')).clusters).toMatchObject(
    names.map((name) => ({ name, tokens: [hashOf(read(`tokens/${name}.token`).trim())] })),
  )
})

test('clusters add keeps the tokens of a cluster that has one beside the hash of an example', async () => {
  const tokens = [NO_TOKEN, hashOf(TOKEN)]
  const { read } = await runIn('add prod --yes', { entry: { tokens } })
  expect(parse(read('countersign.yaml')).clusters[0]).toMatchObject({ tokens, kubernetes: '1.36' })
})

test('clusters add still refuses the other mistakes of a config without clusters', async () => {
  const said = await run('add prod --yes', { config: { clusters: undefined, pin: 'all' } })
  expect(said).toMatch(/1 error\n.*pin: expected/)
})

test("clusters add names Flux's workloads for a config without clusters too", async () => {
  const labels = { 'app.kubernetes.io/part-of': 'flux' }
  const template = {
    metadata: { labels },
    spec: { containers: [{ name: 'a', image: 'a.test/a:1' }] },
  }
  const flux = {
    kind: 'Deployment',
    metadata: { name: 'helm-controller', namespace: 'cd', uid: 'a', labels },
    spec: { replicas: 1, selector: { matchLabels: labels }, template },
  }
  const given = { config: { clusters: undefined }, objects: [namespace('cd'), flux] }
  expect(await run('add prod --dry-run', given)).toContain(STATUS_SAYS.gitOpsBlocked('Flux', 'cd'))
})

const MAPPED = { replacements: { tags: true } }
const MAP = createMap({ name: 'prod' })
const OF_LIST = Object.values(createList('prod'))
const having = (...objects: object[]) => ({ objects: [...OF_LIST, ...objects] as JsonObject[] })
const ALL = having(...Object.values(MAP))
const [ROLE, POLICY, BINDING] = Object.values(MAP).map(({ kind }) => kind)
const CREATED = [`create ${ROLE}`, `create ${POLICY}`, `create ${BINDING}`]
const DELETED = [`delete ${BINDING}`, `delete ${POLICY}`, `delete ${ROLE}`]
const SETS_KEY = 'set replacements.tags'
const CONTROLLER = 'add prod --with controller --dry-run'
const WIDENED = { ...MAP.policy, spec: { ...(MAP.policy.spec as object), more: 'yes' } }
/** This platform has a namespace that the webhooks leave out. */
const SELECTING = { platform: 'rancher' }

// biome-ignore format: one row per line
test.each<[string, string, Given, string[]]>([
  ['a new list gets the digest map', LIST, {}, [SETS_KEY, ...CREATED]],
  ['a new list gets no map on an older cluster', LIST, { servesMap: false }, []],
  ['a new list gets no map under an emulated version', LIST, { version: { emulationMinor: '35' } }, []],
  ['a new list gets no map where the policy is refused', LIST, { refusal: 'no' }, []],
  ['a list that exists gets no map', LIST, { entry: LISTED }, []],
  ['the key brings the map', LIST, { entry: MAPPED, ...having() }, CREATED],
  ['a complete map stays', LIST, { entry: MAPPED, ...ALL }, []],
  ['a policy with a further field is repaired', LIST, { entry: MAPPED, ...having(MAP.role, WIDENED, MAP.binding) }, [`update ${POLICY}`]],
  ['the binding follows the selectors', LIST, { entry: { ...MAPPED, ...SELECTING }, ...ALL }, [`update ${BINDING}`]],
  ['a deleted binding is restored on request', LIST, { entry: MAPPED, ...having(MAP.role, MAP.policy) }, [`create ${BINDING}`]],
  ['a deleted binding is not restored otherwise', CONTROLLER, { entry: MAPPED, ...having(MAP.role, MAP.policy) }, []],
  ['the map goes with its key', LIST, { entry: LISTED, ...ALL }, DELETED],
  ['the map goes with the list', CONTROLLER, ALL, DELETED],
  ['the map goes with the cluster', 'remove prod --dry-run', { entry: MAPPED, ...ALL }, DELETED],
  ['an older cluster loses only the role', 'remove prod --dry-run', { entry: MAPPED, ...ALL, servesMap: false }, [`delete ${ROLE}`]],
])('%s', async (_, line, given, changes) => {
  const said = await run(line, given)
  expect(said).toMatch(/^prod(?!: failed)/)
  expect(said.match(/(?<=^ {2})(set replacements\.tags|\w+ \w+(?= countersign-digests$))/gm) ?? []).toEqual(changes)
})

const [GUARD, GUARD_BINDING, ...RECORDERS] = createBreakGlassPolicies()
const GUARDED = { objects: [GUARD, GUARD_BINDING, ...RECORDERS] as JsonObject[] }
const TURNED_OFF = { ...GUARD, spec: { ...(GUARD.spec as object), failurePolicy: 'Ignore' } }
const OF_OTHER = validating({ name: 'validate.first.test' }, calling('first.test', 'x'.repeat(32)))

// biome-ignore format: one row per line
test.each<[string, string, Given, string[]]>([
  ['is created', 'add lab', {}, [`create ${GUARD.kind}`, `create ${GUARD_BINDING.kind}`]],
  ['stays as it is', 'add prod', GUARDED, []],
  ['is repaired', 'add prod', { objects: [TURNED_OFF, GUARD_BINDING] as JsonObject[] }, [`update ${GUARD.kind}`]],
  ['goes with the cluster', 'remove prod', GUARDED, [`delete ${GUARD_BINDING.kind}`, `delete ${GUARD.kind}`]],
  ['stays for another deployment', 'remove prod', { objects: [...GUARDED.objects, OF_OTHER] }, []],
])('the break-glass policy %s', async (_, line, given, changes) => {
  const said = await run(`${line} --dry-run`, given)
  expect(said).toMatch(/^(prod|lab)\b(?!: failed)/)
  expect(said.match(/(?<=^ {2})\w+ \w+(?= countersign-break-glass$)/gm) ?? []).toEqual(changes)
})

test('with the digest map, clusters add does not propose to pin workloads', FULL_ONLY, async () => {
  expect(await run(LIST)).not.toContain('pin')
})

const NO_PIN = { config: { pin: undefined }, servesMap: false }

test.each<[string, Given, boolean]>([
  ['writes pin: pods if the list would change the default', NO_PIN, true],
  ['writes no pin beside the digest map', { ...NO_PIN, servesMap: true }, false],
  ["leaves the config's pin", { ...NO_PIN, config: { pin: 'workloads' } }, false],
  ["leaves the entry's pin", { ...NO_PIN, entry: { pin: 'workloads' } }, false],
  ['leaves the pinning of a list that exists', { ...NO_PIN, entry: LISTED }, false],
])('clusters add --with replacements %s', async (_, given, isWritten) => {
  const said = await run(LIST, given)
  expect(said).toMatch(/^prod(?!: failed)/)
  const texts = ['set pin to pods', 'under pin: pods']
  expect(texts.map((text) => said.includes(text))).toEqual([isWritten, isWritten])
})
