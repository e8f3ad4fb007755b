// @module-tag full

import { existsSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import path from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { parse, parseAllDocuments } from 'yaml'
import { hashToken } from '#cli/common/logins/token.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import {
  DIGEST_MAP,
  DIGEST_MAP_MINOR,
  formatMapRules,
} from '#shared/tools/webhook/digest-map/format.ts'
import { countersign } from '#test/cli/harness.ts'
import { serveMoto } from '#test/clients/parts/moto.ts'
import { CLUSTERS_SAYS } from '#test/sentences/clusters.ts'
import { apiSender } from './parts/api.ts'
import { type ControlPlane, startApiServer, startControlPlane } from './parts/control-plane.ts'
import { workload } from './parts/objects.ts'
import { signedPolicy, trusting } from './parts/policies.ts'
import { closedPort } from './parts/ports.ts'
import { isMissing, MISSING, SEARCH_PATH } from './parts/programs.ts'
import { installReportCrd } from './parts/reports.ts'
import { SERVER_MINOR, SERVER_VERSION } from './parts/version.ts'
import { AWS_ENV, succeeded, Workspace } from './parts/workspace.ts'

const ARN = 'arn:aws:eks:eu-west-1:123456789012:cluster/Shop_EU'
const READS_CONFIG_MAP = `apiVersion: policies.kyverno.io/v1
kind: ValidatingPolicy
metadata: { name: listed }
spec:
  matchConstraints:
    resourceRules: [{ apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [services] }]
  validations:
    - expression: "resource.Get('v1', 'configmaps', 'default', 'allowed').kind == 'ConfigMap'"
`

/** The key in a cluster's entry, and in its controller. */
const REPLACEMENTS = /^ +replacements:.*\n( +(validHours|tags):.*\n)*/gm
const HAS_MAP = SERVER_MINOR >= DIGEST_MAP_MINOR

const [home, first, second] = [new Workspace(), new Workspace(), new Workspace()]
const project = path.join(home.folder, 'project')
const config = path.join(project, 'countersign.yaml')
const env: Record<string, string> = { ...AWS_ENV, PATH: SEARCH_PATH, HOME: home.folder }
let eu: ControlPlane
let us: ControlPlane
let [server, ca] = ['', '']

const read = (name: string) => readFileSync(path.join(project, name), 'utf8')
const entries = () => parse(read('countersign.yaml')).clusters
const edit = (find: string | RegExp, put: string) =>
  home.write('project/countersign.yaml', read('countersign.yaml').replace(find, put))
const run = (line: string, answer?: string) =>
  countersign([...line.split(' '), '--config', config], {
    env,
    ...(answer && { ask: async () => answer }),
  })
async function succeeds(line: string): Promise<string> {
  const { code, out, err } = await run(line)
  expect(code, out + err).toBe(0)
  return out
}
const kubectl = async (line: string, input?: string | object) =>
  succeeded(await eu.kubectl(line, input)).stdout
const statusAs = async (token: string, where: string) =>
  (await apiSender(server, ca, token)('GET', where)).code
const variable = (file: string, name: string) =>
  new RegExp(`^${name}=(.*)$`, 'm').exec(read(file))?.[1] ?? ''

function snapshot(): Record<string, string> {
  const names = readdirSync(project, { recursive: true, encoding: 'utf8' })
  const files = names.filter((name) => statSync(path.join(project, name)).isFile())
  return Object.fromEntries(files.map((name) => [name, read(name)]))
}

/** Everything in the first cluster that has our name. No controller ends a namespace. */
async function listOurs(): Promise<string[]> {
  const kinds =
    'clusterroles,clusterrolebindings,roles,rolebindings,secrets,serviceaccounts,mutatingwebhookconfigurations,validatingwebhookconfigurations'
  const ofMap = HAS_MAP ? ',mutatingadmissionpolicies,mutatingadmissionpolicybindings' : ''
  return (await kubectl(`get ${kinds}${ofMap} -A -o name`))
    .split('\n')
    .filter((name) => name.includes('countersign'))
}

async function finishNamespace(): Promise<void> {
  const where = '/api/v1/namespaces/countersign-system'
  const { code, text } = await eu.send('GET', where)
  if (code === 404) return
  const namespace = JSON.parse(text)
  expect(namespace.status.phase).toBe('Terminating')
  await eu.api('PUT', `${where}/finalize`, { ...namespace, spec: { finalizers: [] } })
}

async function applyWebhooks(): Promise<void> {
  await kubectl('apply -f -', await succeeds('webhooks --cluster shop-eu'))
}

/** Tries the controller's rights on the digest map, and has `line` repair the map's policy. */
async function checkMap(line: string): Promise<void> {
  const send = apiSender(server, ca, variable('controller.env', 'SHOP_EU_CONTROLLER_TOKEN'))
  const stored = async (where: string) => JSON.parse((await eu.send('GET', where)).text)
  const role = `/apis/rbac.authorization.k8s.io/v1/clusterroles/${DIGEST_MAP}`
  const put = async (rules: object[]) =>
    (await send('PUT', role, { ...(await stored(role)), rules })).code
  const digest = `sha256:${'a'.repeat(64)}`
  const rules = formatMapRules([{ namespace: 'shop', owner: 'a', tag: 'web:1', digest }])
  await expect.poll(() => put(rules)).toBe(200)
  expect(await put([{ apiGroups: [''], resources: ['secrets'], verbs: ['get'] }])).toBe(403)
  const [policies, bindings] = ['policies', 'policybindings'].map(
    (each) => `/apis/admissionregistration.k8s.io/v1/mutatingadmission${each}`,
  ) as [string, string]
  for (const all of [policies, bindings]) {
    const where = `${all}/${DIGEST_MAP}`
    const object = await stored(where)
    const answers = [
      await send('GET', where),
      await send('PUT', where, object),
      await send('POST', all, object),
      await send('DELETE', where),
    ]
    expect(answers.map(({ code }) => code)).toEqual([200, 403, 403, 403])
  }
  expect(await succeeds(line)).toMatch(/^shop-eu: unchanged/)

  const where = `${policies}/${DIGEST_MAP}`
  const { spec, ...policy } = await stored(where)
  const matchConditions = [...spec.matchConditions, { name: 'off', expression: 'false' }]
  await eu.api('PUT', where, { ...policy, spec: { ...spec, matchConditions } })
  await succeeds(line)
  expect((await stored(where)).spec).toEqual(spec)
  await kubectl('apply -f -', await succeeds('rbac --cluster shop-eu'))
  expect((await stored(role)).rules).toEqual(rules)
}

describe.skipIf(MISSING.length > 0 || isMissing('moto_server'))('clusters add and remove', () => {
  beforeAll(async () => {
    const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
    ;[eu, us, env.AWS_ENDPOINT_URL] = await Promise.all([
      startControlPlane(first, tls, []),
      startApiServer(second, tls, []),
      serveMoto(home),
    ])
    const [a, b] = [first, second].map(({ folder }) =>
      JSON.parse(readFileSync(`${folder}/.kube/config`, 'utf8')),
    )
    const { cluster } = a.clusters[0]
    ;[server, ca] = [cluster.server, tls.ca]
    const context = (name: string, cluster: string, user: string) => ({
      name,
      context: { cluster, user },
    })
    home.write('.kube/config', {
      clusters: [
        { name: 'eu', cluster },
        {
          name: 'eu-by-name',
          cluster: {
            ...cluster,
            server: server.replace('127.0.0.1', 'localhost'),
            'tls-server-name': '127.0.0.1',
          },
        },
        { name: 'us', cluster: b.clusters[0].cluster },
        {
          name: 'gone',
          cluster: { ...cluster, server: `https://127.0.0.1:${await closedPort()}` },
        },
      ],
      users: [
        { name: 'eu', user: a.users[0].user },
        { name: 'viewer', user: { ...a.users[0].user, as: 'viewer' } },
        { name: 'us', user: b.users[0].user },
      ],
      contexts: [
        context(ARN, 'eu', 'eu'),
        context('eu', 'eu-by-name', 'viewer'),
        context('gke_acme_us-east1_shop-us', 'us', 'us'),
        context('gone', 'gone', 'eu'),
      ],
    })
    await kubectl('create clusterrole viewer --verb=get,list --resource=namespaces')
    await kubectl('create clusterrolebinding viewer --clusterrole=viewer --user=viewer')
    await kubectl('create configmap allowed')
    for (const namespace of ['kube-flannel', 'cilium'])
      succeeded(await us.kubectl(`create namespace ${namespace}`))
    for (const [namespace, name] of [
      ['kube-flannel', 'kube-flannel-ds'],
      ['cilium', 'cilium'],
    ] as const)
      succeeded(
        await us.kubectl(`create -n ${namespace} -f -`, workload('DaemonSet', 'plugin', { name })),
      )
    succeeded(
      await us.kubectl(
        'create clusterrolebinding flannel --clusterrole=view --serviceaccount=kube-flannel:default',
      ),
    )
    await installReportCrd(eu, 'openreports')
  })
  afterAll(() => Promise.all([home, first, second].map((each) => each.close())))
  beforeEach(async () => {
    rmSync(project, { recursive: true, force: true })
    await countersign(['init', project, '--key', '--endpoint', 'https://127.0.0.1:1'])
  })

  test.each([
    ['without a terminal', 'clusters add --all', undefined, CLUSTERS_SAYS.needsYes],
    ['on any answer but yes', 'clusters add --all', 'n', CLUSTERS_SAYS.nothingChanged],
    ['under --dry-run', 'clusters add --all --dry-run --with api', undefined, ''],
  ])('--all lists the contexts and changes nothing %s', async (_, line, answer, message) => {
    const before = snapshot()
    const { code, out, err } = await run(line, answer)
    expect(out).toMatch(
      new RegExp(`^shop-eu: context arn:.*${CLUSTERS_SAYS.sameCluster('eu')}$`, 'm'),
    )
    expect([code, snapshot(), await listOurs()]).toEqual([2, before, []])
    expect(err).toContain(message)
  })

  test('--all adds each cluster once, in the place of the placeholder, although one context fails', async () => {
    edit('    timeouts:', '    mode: audit # For now.\n$&')
    const comments = read('countersign.yaml').match(/#.*/g)
    const { code, out } = await run('clusters add --all', 'y')
    expect(out).toMatch(/gone: failed\n {2}error: .*ECONNREFUSED/)
    expect(out).toContain(`warning: ${CLUSTERS_SAYS.covers('cilium')}`)
    const hashOf = async (name: string) => [await hashToken(read(`tokens/${name}.token`).trim())]
    const common = {
      kubernetes: SERVER_VERSION,
      mode: 'audit',
      timeouts: { mutateSeconds: 10, validateSeconds: 5 },
    }
    expect([code, ...entries()]).toEqual([
      2,
      {
        ...common,
        name: 'shop-eu',
        context: ARN,
        server,
        caFile: 'clusters/shop-eu-ca.pem',
        tokens: await hashOf('shop-eu'),
      },
      expect.objectContaining({
        ...common,
        name: 'shop-us',
        tokens: await hashOf('shop-us'),
        webhooks: {
          namespaceSelector: {
            matchExpressions: [
              { key: 'kubernetes.io/metadata.name', operator: 'NotIn', values: ['kube-flannel'] },
            ],
          },
        },
      }),
    ])
    expect([read('clusters/shop-eu-ca.pem'), read('countersign.yaml').match(/#.*/g)]).toEqual([
      ca,
      comments,
    ])
    expect(existsSync(path.join(project, 'tokens/my-cluster.token'))).toBe(false)
    await succeeds('lint')

    const after = snapshot()
    const again = JSON.parse((await run('clusters add --all -o json')).out).clusters
    expect(again.map(({ status }: { status: string }) => status)).toEqual([
      'unchanged',
      'unchanged',
      'failed',
    ])
    expect(snapshot()).toEqual(after)
  })

  test('names the namespaces of controllers that fail closed on Pods, and excludes the one that is its own', async () => {
    const byName = (operator: string, ...values: string[]) => ({
      matchExpressions: [{ key: 'kubernetes.io/metadata.name', operator, values }],
    })
    const rules = (resource: string) => [
      { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: [resource] },
    ]
    const controllers = {
      kyverno: { namespaceSelector: byName('NotIn', 'kyverno') },
      default: { namespaceSelector: byName('NotIn', 'default') },
      'opt-in': { namespaceSelector: byName('In', 'shop') },
      'fails-open': { namespaceSelector: byName('NotIn', 'fails-open'), failurePolicy: 'Ignore' },
      'other-kinds': { rules: rules('podtemplates') },
      'kube-system': {},
    }
    for (const name of Object.keys(controllers))
      await us.send('POST', '/api/v1/namespaces', { metadata: { name } })
    const where = '/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations'
    await us.api('POST', where, {
      metadata: { name: 'others' },
      webhooks: Object.entries(controllers).map(([namespace, settings]) => ({
        name: `${namespace}.example.com`,
        clientConfig: { service: { namespace, name: 'nowhere' } },
        rules: rules('pods'),
        sideEffects: 'None',
        admissionReviewVersions: ['v1'],
        ...settings,
      })),
    })
    onTestFinished(async () => void (await us.send('DELETE', `${where}/others`)))
    const listNamed = async (flags: string) =>
      (await succeeds(`clusters add shop-us ${flags}`)).match(CLUSTERS_SAYS.otherControllers)
    expect(await listNamed('--dry-run --no-exclusions')).toEqual([
      CLUSTERS_SAYS.coverController('default'),
      CLUSTERS_SAYS.coverController('kyverno'),
      CLUSTERS_SAYS.coverController('opt-in'),
    ])
    expect((await listNamed('--yes'))?.sort()).toEqual([
      CLUSTERS_SAYS.coverController('default'),
      CLUSTERS_SAYS.coverController('opt-in'),
      CLUSTERS_SAYS.excludeController('kyverno'),
    ])
    expect(entries()[0].webhooks.namespaceSelector).toEqual(
      byName('NotIn', 'kube-flannel', 'kyverno'),
    )
  })

  test('a placeholder that is in use stays, and an existing cluster loses no coverage', async () => {
    edit('    timeouts:', '    cidrs: [203.0.113.0/24]\n$&')
    await succeeds('clusters add shop-us --no-exclusions --yes')
    expect(await succeeds('clusters add shop-us')).toContain(CLUSTERS_SAYS.covers('kube-flannel'))
    expect(entries()).toMatchObject([{ name: 'my-cluster' }, { name: 'shop-us' }])
    expect(entries()[1]).not.toHaveProperty('webhooks')
  })

  test.each([
    ['clusters add', CLUSTERS_SAYS.noNames],
    ['clusters add nowhere', CLUSTERS_SAYS.noContext('nowhere')],
    ['clusters add Eu --context eu', CLUSTERS_SAYS.invalidName],
    [`clusters add again --context ${ARN}`, CLUSTERS_SAYS.knownAs('shop-eu')],
    [
      'clusters add shop-eu --context gke_acme_us-east1_shop-us',
      CLUSTERS_SAYS.nameTaken('shop-eu', 'arn:'),
    ],
    ['clusters add shop-eu --with pull-secrets', CLUSTERS_SAYS.needsNamespaces],
    [
      'clusters add shop-eu --with pull-secrets --pull-secret-namespaces default',
      CLUSTERS_SAYS.needsSecondFactor,
    ],
    [
      'clusters add shop-eu --with controller --test-namespace absent',
      CLUSTERS_SAYS.noNamespace('absent'),
    ],
    ['clusters remove nowhere', CLUSTERS_SAYS.noCluster('nowhere')],
  ])('%s is refused', async (line, message) => {
    await succeeds('clusters add shop-eu --yes')
    const before = snapshot()
    const { code, out, err } = await run(`${line} --yes`)
    expect(out + err).toContain(message)
    expect([code, snapshot(), await listOurs()]).toEqual([2, before, []])
  })

  test("no token is put into somebody else's namespace of our name", async () => {
    await kubectl('create namespace countersign-system')
    const { code, out } = await run('clusters add shop-eu --with controller --yes')
    expect(out).toContain(CLUSTERS_SAYS.notOurs)
    expect([code, await listOurs()]).toEqual([2, []])
    await kubectl('delete namespace countersign-system --wait=false')
    await finishNamespace()
  })

  test('--with makes accounts with the least rights, and remove takes everything out, the webhooks first', async () => {
    await succeeds('clusters add shop-eu shop-us --yes')
    edit('    context: arn', '    cidrs: [203.0.113.0/24]\n$&')
    edit('    context: gke', '    policies: [signed-images]\n$&')
    edit('policies: policies\n', '$&validatingPolicies: true\n')
    home.write('project/policies/listed.yaml', READS_CONFIG_MAP)
    const line =
      'clusters add shop-eu --with controller,events,api,pull-secrets --pull-secret-namespaces default'
    const printed = await succeeds(`${line} --yes`)
    const api = variable('secrets.env', 'SHOP_EU_API_TOKEN')
    const pull = variable('secrets.env', 'SHOP_EU_PULL_SECRETS_TOKEN')
    const controller = variable('controller.env', 'SHOP_EU_CONTROLLER_TOKEN')
    const rights = [
      [api, 'namespaces/default/configmaps/allowed', 200],
      [api, 'namespaces/default/configmaps/other', 403],
      [api, 'namespaces/default/secrets/regcred', 403],
      [pull, 'namespaces/default/secrets/regcred', 404],
      [pull, 'namespaces/countersign-system/secrets/countersign-controller-token', 403],
      [controller, 'pods', 200],
      [controller, 'secrets', 403],
    ] as const
    for (const [token, where, code] of rights)
      await expect.poll(() => statusAs(token, `/api/v1/${where}`), { message: where }).toBe(code)
    expect(printed + read('secrets.env') + read('countersign.yaml')).not.toContain(controller)
    expect(statSync(path.join(project, 'controller.env')).mode & 0o777).toBe(0o600)
    expect(entries()[0].controller).toMatchObject({ sync: true, audit: true, reports: true })

    const after = snapshot()
    expect(await succeeds(line)).toMatch(/^shop-eu: unchanged/)
    expect(snapshot()).toEqual(after)
    await kubectl('delete secret -n countersign-system countersign-api-token')
    await succeeds(`${line} --yes`)
    const renewed = variable('secrets.env', 'SHOP_EU_API_TOKEN')
    expect(await statusAs(renewed, `/api/v1/${rights[0][1]}`)).toBe(200)

    await applyWebhooks()
    const reports = '/apis/openreports.io/v1alpha1/namespaces/default/reports'
    for (const [name, labels] of [
      ['ours', { 'countersign.dev/report': 'audit' }],
      ['theirs', {}],
    ] as const)
      await eu.api('POST', reports, {
        apiVersion: 'openreports.io/v1alpha1',
        kind: 'Report',
        metadata: { name, labels },
      })
    const made = await listOurs()
    expect((await run('clusters remove shop-eu', 'no')).code).toBe(2)
    expect(await listOurs()).toEqual(made)
    const known = eu.audit().length
    await succeeds('clusters remove shop-eu --yes')
    const deleted = eu
      .audit()
      .slice(known)
      .filter(({ verb }) => verb === 'delete')
      .map(({ objectRef }) => objectRef?.resource)
    expect(deleted.slice(0, 3)).toEqual([
      'validatingwebhookconfigurations',
      'mutatingwebhookconfigurations',
      'clusterrolebindings',
    ])
    expect([await listOurs(), await kubectl('get reports -o name')]).toEqual([
      [],
      'report.openreports.io/theirs\n',
    ])
    await finishNamespace()
    expect(JSON.stringify(snapshot())).not.toMatch(/shop.eu|kind: kubernetes/i)
    await succeeds('clusters remove shop-us --yes')
    expect(entries()).toMatchObject([{ name: 'my-cluster' }])
  })

  test('--with replacements works beside the libraries, and no other run restores a deleted binding', async () => {
    const library = async (name: string) =>
      (await countersign(['library', name, '--action=Deny'])).out
    const libraries = (await library('restricted')) + (await library('good-practices'))
    onTestFinished(
      async () => void (await kubectl('delete validatingadmissionpolicybindings --all')),
    )
    const items = parseAllDocuments(libraries).map((each) => each.toJS())
    const exemption = "r.?apiGroups.orValue([]) == ['verified.countersign.dev'] || "
    const earlier = JSON.stringify({ apiVersion: 'v1', kind: 'List', items }).replace(exemption, '')
    await kubectl('apply -f -', earlier)
    await succeeds('clusters add shop-eu --yes')
    const line = 'clusters add shop-eu --with controller,replacements'
    const tryIt = async () => (await run(`${line} --dry-run`)).out
    await expect.poll(tryIt).toContain(CLUSTERS_SAYS.earlierLibrary)
    const before = snapshot()
    expect([(await run(`${line} --yes`)).code, snapshot(), await listOurs()]).toEqual([
      2,
      before,
      [],
    ])
    await kubectl('apply -f -', libraries)
    await expect.poll(tryIt).toContain(CLUSTERS_SAYS.createsList)
    expect((await tryIt()).includes(CLUSTERS_SAYS.tagsDoNotComeBack)).toBe(!HAS_MAP)
    edit(/^pin: pods$/m, 'pin: workloads')
    expect(await tryIt()).not.toContain('pin: pods')
    await succeeds('clusters add shop-eu --with controller --yes')
    await succeeds(`${line} --yes`)
    expect(entries()[0]).toMatchObject({
      replacements: { validHours: 24 },
      controller: { replacements: true },
    })

    const send = apiSender(server, ca, variable('controller.env', 'SHOP_EU_CONTROLLER_TOKEN'))
    const rbac = '/apis/rbac.authorization.k8s.io/v1'
    const role = `${rbac}/clusterroles/countersign-verified`
    const binding = `${rbac}/clusterrolebindings/countersign-verified`
    const stored = async (where: string) => JSON.parse((await eu.send('GET', where)).text)
    const put = async (rule: object) =>
      (await send('PUT', role, { ...(await stored(role)), rules: [rule] })).code
    const entry = {
      apiGroups: ['verified.countersign.dev'],
      resources: ['hash'],
      verbs: ['pinned'],
      resourceNames: ['a'],
    }
    await expect.poll(() => put(entry)).toBe(200)
    expect(await put({ apiGroups: [''], resources: ['secrets'], verbs: ['get'] })).toBe(403)
    expect(await succeeds(line)).toMatch(/^shop-eu: unchanged/)

    const { roleRef, subjects } = await stored(binding)
    await kubectl('delete clusterrolebinding countersign-verified')
    const again = { metadata: { name: 'countersign-verified' }, roleRef, subjects }
    expect((await send('POST', `${rbac}/clusterrolebindings`, again)).code).toBe(403)
    const printed = await succeeds('clusters add shop-eu --with controller,events --yes')
    expect((await eu.send('GET', binding)).code).toBe(404)
    await succeeds(`${CLUSTERS_SAYS.restoreList.exec(printed)?.[1]} --yes`)
    await kubectl('apply -f -', await succeeds('rbac --cluster shop-eu'))
    expect([await stored(binding), await stored(role)]).toMatchObject([
      { subjects },
      { rules: [entry] },
    ])

    const withKey = read('countersign.yaml')
    edit(REPLACEMENTS, '')
    await succeeds('clusters add shop-eu --with controller --yes')
    expect((await listOurs()).join()).not.toMatch(/verified|replacements|digests/)
    home.write('project/countersign.yaml', withKey)
    await succeeds('clusters add shop-eu --with controller --yes')
    expect((await eu.send('GET', binding)).code).toBe(200)
    const removed = await succeeds('clusters remove shop-eu --yes')
    await finishNamespace()
    expect(await listOurs()).toEqual([])

    const listBindings = () => kubectl('get validatingadmissionpolicybindings -o name')
    expect(await listBindings()).toContain('countersign-restricted-')
    const advised = CLUSTERS_SAYS.libraryStays.exec(removed)?.[1] ?? ''
    succeeded(
      await home.run(
        'kubectl',
        advised.split(' ').map((word) => word.replaceAll("'", '')),
        { env },
      ),
    )
    expect(await listBindings()).toBe('')
  })

  test('the digest map is set up and repaired where the server can have it, and no login may write its policy', async () => {
    const line = 'clusters add shop-eu --with controller,replacements --yes'
    await succeeds(line)
    expect(entries()[0].replacements).toEqual({ validHours: 24, ...(HAS_MAP && { tags: true }) })
    if (HAS_MAP) await checkMap(line)
    else {
      edit(/^ +kubernetes:.*\n/m, '')
      edit(/^( +)validHours.*$/m, '$1tags: true')
      const { code, out } = await run(line)
      expect([code, out]).toEqual([2, expect.stringContaining(CLUSTERS_SAYS.tooOldForMap)])
    }
    await applyWebhooks()
    const [status] = JSON.parse((await run('status -o json')).out).clusters
    const { checks } = JSON.parse((await run('doctor --cluster shop-eu -o json')).out)
    expect([
      status.replacements.mappedTags,
      JSON.stringify(status.problems).match(/digest-map-[a-z-]+/g),
      checks.filter(({ check }: { check: string }) => check === 'digest map'),
    ]).toMatchObject(
      HAS_MAP ? [1, null, []] : [undefined, ['digest-map-unsupported'], [{ status: 'fail' }]],
    )
    await succeeds('clusters remove shop-eu --yes')
    await finishNamespace()
    expect(await listOurs()).toEqual([])
  })

  test("a second project neither takes nor deletes the list of the cluster's first", async () => {
    await succeeds('clusters add shop-eu --with replacements --yes')
    const webhook = {
      name: 'signed.validate.first.example.com',
      clientConfig: { url: `https://127.0.0.1:2/v1/shop-eu/${'x'.repeat(32)}/ivpol/validate` },
      matchConditions: [
        { name: 'listed', expression: "request.name != 'verified.countersign.dev'" },
      ],
      sideEffects: 'None',
      admissionReviewVersions: ['v1'],
    }
    const metadata = { name: 'validate.first.example.com' }
    const where = '/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations'
    await eu.api('POST', where, { metadata, webhooks: [webhook] })
    const { code, out } = await run('clusters add shop-eu --with replacements --yes')
    expect([code, out]).toEqual([2, expect.stringContaining(CLUSTERS_SAYS.oneList)])
    edit(REPLACEMENTS, '')
    await succeeds('clusters add shop-eu --with controller --yes')
    expect((await listOurs()).filter((name) => name.endsWith('-verified'))).toHaveLength(2)
    await kubectl(`delete validatingwebhookconfiguration ${metadata.name}`)
    await succeeds('clusters remove shop-eu --yes')
    await finishNamespace()
  })

  test('the advice to deploy is left out if neither the functions nor a controller change', async () => {
    const getNext = async (flags: string) =>
      CLUSTERS_SAYS.next.exec(await succeeds(`clusters add shop-eu ${flags}--yes`))?.[1]
    const dropKey = () => edit(REPLACEMENTS, '')
    expect(await getNext('')).toBe('deploy')
    expect(await getNext('--with replacements ')).toBe('deploy')
    dropKey()
    expect(await getNext('--with controller ')).toBe('deploy')
    expect(await getNext('--with replacements ')).toBe('deploy')
    await kubectl('delete clusterrolebinding countersign-verified')
    expect(await getNext('--with replacements ')).toBe('run')
    await succeeds('clusters remove shop-eu --yes')
    await finishNamespace()
  })

  test('a project with its sealing key in KMS gets its tokens in Secrets Manager', async () => {
    rmSync(project, { recursive: true })
    await countersign(['init', project, '--endpoint', 'https://127.0.0.1:1'])
    await succeeds('clusters add shop-eu --with controller,api --yes')
    async function readSecret(login: string) {
      const response = await fetch(`${env.AWS_ENDPOINT_URL}`, {
        method: 'POST',
        headers: {
          'x-amz-target': 'secretsmanager.GetSecretValue',
          authorization:
            'AWS4-HMAC-SHA256 Credential=test/20260101/eu-central-1/secretsmanager/aws4_request',
        },
        body: JSON.stringify({ SecretId: `countersign/default/logins/${login}` }),
      })
      return JSON.parse(JSON.parse(await response.text()).SecretString)
    }
    const { SHOP_EU_CONTROLLER_TOKEN: token } = await readSecret('controller')
    await expect.poll(() => statusAs(token, '/api/v1/pods')).toBe(200)
    expect(Object.keys(await readSecret('api'))).toEqual(['SHOP_EU_API_TOKEN'])
    expect(JSON.stringify(snapshot())).not.toContain(token)
    expect(await succeeds('clusters add shop-eu --with controller,api')).toMatch(
      /^shop-eu: unchanged/,
    )

    await succeeds('clusters remove shop-eu --yes')
    await finishNamespace()
    expect([await readSecret('controller'), parse(read('countersign.yaml')).secrets]).toEqual([
      {},
      undefined,
    ])
  })

  test("today's rbac keeps the token of 0.3.0's account working, and remove deletes that account too", async () => {
    await succeeds('clusters add shop-eu --yes')
    const recorded = JSON.parse(
      readFileSync(new URL('../compat/0.3.0/data/out/projects.json', import.meta.url), 'utf8'),
    )
    const [, { kept: items }] = Object.entries<{ kept: object[] }>(recorded).find(([line]) =>
      /rbac .*--for events/.test(line),
    )!
    await kubectl('apply -f -', { apiVersion: 'v1', kind: 'List', items })
    const old = (await kubectl('create token -n kube-system countersign-events')).trim()
    await kubectl('apply -f -', await succeeds('rbac --cluster shop-eu --for events'))
    const readNew = async () =>
      atob(
        await kubectl(
          'get secret -n countersign-system countersign-events-token -o jsonpath={.data.token}',
        ),
      )
    const pod = '/api/v1/namespaces/default/pods/web'
    await expect
      .poll(async () => [await statusAs(old, pod), await statusAs(await readNew(), pod)])
      .toEqual([404, 404])

    await succeeds('clusters remove shop-eu --yes')
    await finishNamespace()
    expect(await listOurs()).toEqual([])
  })

  test('remove keeps a cluster that would be locked out, unless it is said to be gone', async () => {
    await succeeds('clusters add shop-eu --yes')
    await applyWebhooks()
    const label =
      'label validatingwebhookconfiguration validate.countersign.dev kustomize.toolkit.fluxcd.io/name'
    async function expectKept(message: string) {
      const { code, out, err } = await run('clusters remove shop-eu --yes')
      expect(out, err).toContain(message)
      expect([code, entries()[0].name, (await listOurs()).length]).toEqual([2, 'shop-eu', 2])
    }
    await kubectl(`${label}=webhooks`)
    await expectKept(CLUSTERS_SAYS.managedByFlux)
    await kubectl(`${label}-`)
    const before = read('countersign.yaml')
    // The policy of init checks image volumes, so it cannot serve image reviews.
    const attestors = trusting({ data: read('image-signing.pub') })
    home.write('project/policies/signed-images.yaml', signedPolicy('signed-images', { attestors }))
    edit('    timeouts:', '    imageReview: true\n$&')
    await expectKept(CLUSTERS_SAYS.hasImageReviews)
    edit(/[\s\S]*/, before.replace(ARN, 'gone'))
    await expectKept(CLUSTERS_SAYS.configOnly)
    expect(await succeeds('clusters remove shop-eu --config-only --yes')).toContain(
      CLUSTERS_SAYS.blocksPods,
    )
    expect(entries()).toMatchObject([{ name: 'my-cluster' }])
  })
})
