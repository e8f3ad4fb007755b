import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { parse, stringify } from 'yaml'
import type { Io } from '#cli/common/io.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import type { JsonObject } from '#shared/json.ts'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import { countersign } from '#test/cli/harness.ts'
import { pushMultiArchImage } from '#test/fakes/multi-arch.ts'
import {
  runningPod,
  storedMetadata,
  storedNamespace,
  writeAuditProject,
  writePolicies,
} from '#test/fakes/running.ts'
import {
  createWorld,
  type KeyName,
  type PushedImage,
  policyText,
  type World,
} from '#test/fakes/world.ts'

let world: World
let folder: string
let signed: PushedImage
let unsigned: PushedImage

beforeAll(async () => {
  world = await createWorld()
  folder = await mkdtemp(path.join(tmpdir(), 'audit-'))
  signed = await world.push('signed', ['release'])
  unsigned = await world.push('unsigned', [])
})
beforeEach(() => world.reset())
afterAll(async () => {
  await world.close()
  await rm(folder, { recursive: true })
})

interface Setup {
  policies?: string[]
  cluster?: object
  args?: string[]
  io?: Partial<Io>
}

async function run(input: readonly JsonObject[] | string, setup: Setup = {}) {
  const { policies = [policyText(world.keys)], cluster, args = [], io } = setup
  const clusters = [{ name: 'prod', ...cluster }]
  const config = await writeAuditProject(folder, world.registry.host, policies, clusters)
  const dump = path.join(folder, 'dump.json')
  const list = { apiVersion: 'v1', kind: 'List', items: input }
  await writeFile(dump, typeof input === 'string' ? input : JSON.stringify(list, null, 4))
  return countersign(['audit', '--config', config, '-f', dump, ...args], io)
}

/** Audits a dump. `found` has `workload type` for each finding. */
async function audit(objects: readonly JsonObject[], setup: Setup = {}) {
  const { code, out, err } = await run(objects, {
    ...setup,
    args: ['-o', 'json', ...(setup.args ?? [])],
  })
  expect(out, err).not.toBe('')
  const report: AuditReport = JSON.parse(out)
  const workloads = report.clusters.flatMap((cluster) => cluster.workloads)
  const findings = workloads.flatMap((workload) => workload.findings)
  const found = workloads.flatMap((each) => each.findings.map(({ type }) => `${each.name} ${type}`))
  expect(report.exitCode).toBe(code)
  return { code, report, workloads, findings, found }
}

const runs = ({ tagged, reference, digest }: PushedImage) =>
  [tagged, `${reference}@${digest}`] as const
const signedPod = (name: string, options = {}) => runningPod(name, [runs(signed)], options)
const unsignedPod = (name: string, options = {}) => runningPod(name, [runs(unsigned)], options)
const selecting = (key: string, value: string) => ({
  matchExpressions: [{ key, operator: 'In', values: [value] }],
})
const policyWith = (spec: string) => policyText(world.keys, { spec })
const validating = (expression: string, more = '') =>
  policyText(world.keys, {
    spec: '  validationConfigurations: {required: false}',
    validations: `    - expression: ${JSON.stringify(expression)}\n${more}`,
  })

/** Points the image's tag to a new image. */
async function moveTag({ target, reference }: PushedImage, by: readonly KeyName[]) {
  const descriptor = await pushImage(target, { text: 'newer', tag: '1.0' })
  const signers = by.map((key) => world.signers[key])
  if (by.length > 0) await signImage(target, { descriptor, reference }, signers, 'tag')
  return descriptor.digest
}

async function readConfigDigest({ url, repository }: PushedImage['target'], digest: string) {
  const response = await fetch(`${url}/v2/${repository}/manifests/${digest}`, {
    headers: { accept: 'application/vnd.oci.image.manifest.v1+json' },
  })
  return ((await response.json()) as { config: { digest: string } }).config.digest
}

describe('the digest that runs', () => {
  test.each<[string, (image: PushedImage) => Promise<string> | string]>([
    ["containerd's", ({ reference, digest }) => `${reference}@${digest}`],
    ["Docker's", ({ digest }) => `docker-pullable://short@${digest}`],
    ["another repository's", ({ digest }) => `mirror.shop.test/copy@${digest}`],
    ['a config digest as', ({ target, digest }) => readConfigDigest(target, digest)],
    [
      "Docker's config digest as",
      async (each) => `docker://${await readConfigDigest(each.target, each.digest)}`,
    ],
  ])('%s imageID decides', async (_, toId) => {
    const { found, code } = await audit([
      runningPod('good', [[signed.tagged, await toId(signed)]]),
      runningPod('bad', [[unsigned.tagged, await toId(unsigned)]]),
    ])
    expect({ found, code }).toEqual({ found: ['bad fail'], code: 1 })
  })

  test.each([
    ['a container that has not started', '', /has not started/],
    ['a config that the tag does not have', `sha256:${'1'.repeat(64)}`, /only by its config/],
    ['an imageID without a digest', 'what:ever', /no SHA-256 digest/],
    ['an imported digest', `import-2026-03-01@sha256:${'1'.repeat(64)}`, /not found/],
  ])('%s is unknown, although the tag is signed', async (_, imageID, message) => {
    const { code, findings, workloads } = await audit([
      runningPod('web', [[signed.tagged, imageID]]),
    ])
    expect(findings).toMatchObject([{ type: 'unknown', message: expect.stringMatching(message) }])
    expect({ code, passed: workloads[0]?.passed }).toEqual({ code: 2, passed: [] })
  })

  test('a container that has not started neither hides a failure nor makes one', async () => {
    const { found } = await audit([
      runningPod('a', [[signed.tagged, ''], runs(unsigned)]),
      runningPod('b', [[unsigned.tagged, ''], runs(signed)]),
    ])
    expect(found).toEqual(['a fail', 'a unknown', 'b unknown'])
  })

  test('an image that no policy is about needs no digest and no registry', async () => {
    const policies = [policyWith('  matchImageReferences: [{glob: "ghcr.io/*"}]')]
    const pods = [runningPod('a', [[unsigned.tagged, '']]), unsignedPod('b')]
    expect((await audit(pods, { policies })).code).toBe(0)
    expect(world.registry.requests).toEqual([])
  })

  test('a digest in the spec decides, whatever the status says', async () => {
    const { found } = await audit([
      runningPod('good', [[signed.pinned, '']]),
      runningPod('bad', [[unsigned.pinned, runs(signed)[1]]]),
    ])
    expect(found).toEqual(['bad fail'])
  })

  test.each([
    ['initContainers', 'initContainerStatuses'],
    ['ephemeralContainers', 'ephemeralContainerStatuses'],
  ])('%s are judged too', async (list, statuses) => {
    const [image, imageID] = runs(unsigned)
    const spec = {
      containers: [{ name: 'a', image: signed.pinned }],
      [list]: [{ name: 'b', image }],
    }
    const pod = { ...signedPod('web'), spec, status: { [statuses]: [{ name: 'b', imageID }] } }
    expect((await audit([pod])).findings).toMatchObject([
      { type: 'fail', images: [{ image, digest: unsigned.digest }], reasons: [{ image }] },
    ])
  })

  test("a platform's manifest or config passes by the signed index that the tag names", async () => {
    const target = { url: world.registry.url, repository: 'multi' }
    const reference = `${world.registry.host}/multi`
    const { index, platforms } = await pushMultiArchImage(target, { text: 'multi', tag: '1.0' })
    await signImage(target, { descriptor: index, reference }, [world.signers.release], 'tag')
    const stranger = await pushImage(target, { text: 'stranger' })
    const pod = (name: string, id: string) => runningPod(name, [[`${reference}:1.0`, id]])
    const child = pod('child', `${reference}@${platforms.arm64.digest}`)
    const { found } = await audit([
      child,
      pod('config', await readConfigDigest(target, platforms.arm64.digest)),
      pod('stranger', `${reference}@${stranger.digest}`),
    ])
    expect(found).toEqual(['stranger fail'])
    world.registry.failures.add({ kind: 'status', status: 403 }, { on: /manifests\/1\.0/ })
    expect((await audit([child])).found).toEqual(['child unknown'])
  })

  test('an image volume by tag is unknown', async () => {
    const policies = [
      policyText(world.keys, {
        spec: `  images: [{name: volumes, expression: "object.spec.volumes.map(v, v.image.reference)"}]`,
        validations:
          '    - expression: (images.volumes + images.containers).all(i, verifyImageSignatures(i, [attestors.release]) > 0)',
      }),
    ]
    const pod = (name: string, reference: string) => ({
      ...signedPod(name),
      spec: {
        containers: [{ name: 'c0', image: other.pinned }],
        volumes: [{ image: { reference } }],
      },
    })
    const other = await world.push('beside', ['release'])
    const pods = [pod('a', signed.tagged), pod('b', signed.pinned), pod('c', unsigned.pinned)]
    expect((await audit(pods, { policies })).found).toEqual(['a unknown', 'c fail'])
  })

  test('a Pod that has finished runs nothing', async () => {
    const done = { ...unsignedPod('done'), status: { phase: 'Succeeded' } }
    const { code, report } = await audit([done, signedPod('web')])
    expect({ code, pods: report.clusters[0]?.pods }).toEqual({ code: 0, pods: 1 })
  })
})

describe('a tag that has changed', () => {
  test.each<[string, KeyName[], KeyName[], string[]]>([
    ['from a signed image to a signed one is no finding', ['release'], ['release'], []],
    [
      'from a signed image to an unsigned one stops a restart',
      ['release'],
      [],
      ['web cannot-restart'],
    ],
    ['from an unsigned image to a signed one still fails', [], ['release'], ['web fail']],
  ])('%s', async (_, before, after, expected) => {
    const image = await world.push(`moved-${before.length}-${after.length}`, before)
    await moveTag(image, after)
    expect((await audit([runningPod('web', [runs(image)])])).found).toEqual(expected)
  })

  test('a tag that is gone stops a restart, and one that cannot be read is unknown', async () => {
    const on = /signed\/manifests\/1\.0/
    const body = '{"errors":[{"code":"MANIFEST_UNKNOWN"}]}'
    const remove = world.registry.failures.add({ kind: 'status', status: 404, body }, { on })
    expect((await audit([signedPod('web')])).findings).toMatchObject([
      { type: 'cannot-restart', message: `tag ${signed.tagged} is gone from the registry` },
    ])
    remove()
    for (const status of [403, 404]) {
      const fix = world.registry.failures.add({ kind: 'status', status }, { on })
      expect((await audit([signedPod('web')])).found).toEqual(['web unknown'])
      fix()
    }
  })

  test('a pinned Pod depends on its tag only where templates keep their tags', async () => {
    const image = await world.push('moved-pinned', ['release'])
    const digest = await moveTag(image, [])
    const pods = [
      runningPod('web-0', [[image.pinned, '']], { owner: ['apps/v1', 'StatefulSet', 'web'] }),
    ]
    expect((await audit(pods)).found).toEqual([])
    expect((await audit(pods, { cluster: { pin: 'pods' } })).findings).toMatchObject([
      { type: 'cannot-restart', message: expect.stringContaining(`has moved to ${digest}`) },
    ])
  })

  test('a policy that demands digests and pins none would refuse a new Pod', async () => {
    const policies = [policyWith('  validationConfigurations: {mutateDigest: false}')]
    expect((await audit([signedPod('web')], { policies })).findings).toMatchObject([
      { type: 'cannot-restart', message: expect.stringContaining('does not have a digest') },
    ])
  })
})

describe('what applies', () => {
  const exception = (spec: string) => `apiVersion: policies.kyverno.io/v1
kind: PolicyException
metadata: {name: legacy, namespace: shop}
spec:
  policyRefs: [{name: signed, kind: ImageValidatingPolicy}]
  ${spec}
`
  const where = (expression: string) =>
    `matchConditions: [{name: only, expression: ${JSON.stringify(expression)}}]`
  const namespaces = [storedNamespace('shop', { tier: 'a' }), storedNamespace('lab', { tier: 'b' })]
  const api = { api: { server: 'https://api.shop.test', tokenEnv: 'API' } }

  // The Pods run the same image, so a verdict that was shared wrongly would show.
  test.each<[string, () => string[]]>([
    [
      'a label in a condition',
      () => [policyWith(`  ${where("object.metadata.labels.app == 'b'")}`)],
    ],
    [
      'a condition that a creation does not decide',
      () => [
        policyWith(`  ${where("oldObject != null || object.?metadata.name.orValue('') == 'b'")}`),
      ],
    ],
    [
      'a test for a member of the request',
      () => [policyWith(`  ${where("has(request.name) && request.name == 'b'")}`)],
    ],
    ['the name in the request', () => [policyWith(`  ${where("request.name == 'b'")}`)]],
    [
      'the namespace in the request',
      () => [policyWith(`  ${where("request.namespace == 'lab'")}`)],
    ],
    ['the object in the request', () => [validating("request.object.metadata.name == 'a'")]],
    ['the namespace object', () => [validating("namespaceObject.metadata.labels.tier == 'a'")]],
    ['the whole object', () => [validating("[object].all(o, o.metadata.name == 'a')")]],
    ['an exception', () => [policyWith(''), exception(where("object.metadata.name == 'a'"))]],
    ['an object selector', () => [policyWith('    objectSelector: {matchLabels: {app: b}}')]],
    ['a namespace selector', () => [policyWith('    namespaceSelector: {matchLabels: {tier: b}}')]],
    [
      'a resource name',
      () => [policyWith('').replace('resources: [', 'resourceNames: [b], resources: [')],
    ],
    [
      'a namespaced policy',
      () => [
        policyWith('')
          .replace('kind: Image', 'kind: NamespacedImage')
          .replace('name: signed', 'name: signed\n  namespace: lab'),
      ],
    ],
  ])('%s tells two Pods apart', async (about, policies) => {
    const pods = [
      unsignedPod('a', { labels: { app: 'a' } }),
      unsignedPod('b', { labels: { app: 'b' }, namespace: 'lab' }),
    ]
    const { found } = await audit([...namespaces, ...pods], { policies: policies(), cluster: api })
    expect(found).toEqual(about === 'an exception' ? ['b fail', 'a skip'] : ['b fail'])
  })

  test("a message that quotes the Pod is that Pod's own", async () => {
    const policies = [validating('false', '      messageExpression: string(object.metadata.name)')]
    const { findings } = await audit([signedPod('a'), signedPod('b')], { policies })
    expect(findings.map(({ message }) => message)).toEqual(['a', 'b'])
  })

  test.each<[string, () => Setup, string[], number]>([
    [
      'a policy that only audits fails it',
      () => ({ policies: [policyWith('  validationActions: [Audit]')] }),
      ['web fail'],
      1,
    ],
    ['a cluster in audit mode fails it', () => ({ cluster: { mode: 'audit' } }), ['web fail'], 1],
    [
      'an exception for its tag exempts it',
      () => ({ policies: [policyWith(''), exception(`images: ["${unsigned.tagged}"]`)] }),
      ['web skip'],
      0,
    ],
    [
      'an exception that the cluster does not list is ignored',
      () => ({
        policies: [policyWith(''), exception('images: ["*"]')],
        cluster: { exceptions: [] },
      }),
      ['web fail'],
      1,
    ],
    [
      'a policy that the cluster does not list is ignored',
      () => ({
        policies: [policyText(world.keys, { name: 'other' }), validating('true')],
        cluster: { policies: ['signed'] },
      }),
      [],
      0,
    ],
    [
      "the config's namespace selector leaves it out",
      () => ({ cluster: { webhooks: { namespaceSelector: selecting('tier', 'b') } } }),
      ['web not-covered'],
      0,
    ],
    [
      "the config's object selector leaves it out",
      () => ({ cluster: { webhooks: { objectSelector: selecting('app', 'b') } } }),
      ['web not-covered'],
      0,
    ],
    [
      'a validation that reads the user is unknown',
      () => ({ policies: [validating("request.userInfo.username != 'eve'")] }),
      ['web unknown'],
      2,
    ],
    [
      'a policy that reads the cluster is unknown in a dump',
      () => ({
        policies: [validating("resource.Get('v1', 'configmaps', 'shop', 'a').data.open == 'yes'")],
        cluster: api,
      }),
      ['web unknown'],
      2,
    ],
  ])('for an unsigned Pod, %s', async (_, setup, expected, expectedCode) => {
    const { found, code } = await audit([...namespaces, unsignedPod('web')], setup())
    expect({ found, code }).toEqual({ found: expected, code: expectedCode })
  })

  test.each<[string, () => string[]]>([
    ['a match condition', () => [policyWith(`  ${where("request.userInfo.username == 'ci'")}`)]],
    ['an exception', () => [policyWith(''), exception(where("request.userInfo.username != 'ci'"))]],
  ])('where %s reads the user, only a Pod that would fail is unknown', async (_, policies) => {
    const { found } = await audit([signedPod('good'), unsignedPod('bad')], { policies: policies() })
    expect(found).toEqual(['bad unknown'])
  })

  test.each([
    [
      'opts out of background scans',
      () => policyWith('  evaluation: {background: {enabled: false}}'),
      /background/,
    ],
    ['matches no Pod creation', () => policyWith('').replace('CREATE, ', ''), /creation of Pods/],
  ])('a policy that %s is named as left out, and alone is never clean', async (_, policy, why) => {
    const policies = [policy(), validating('true').replace('name: signed', 'name: trivial')]
    const { found, code, report } = await audit([unsignedPod('web')], { policies })
    expect({ found, code }).toEqual({ found: [], code: 0 })
    expect(report.policies[0]?.skipped).toMatch(why)
    expect((await run([unsignedPod('web')], { policies, args: ['-o', 'csv'] })).err).toMatch(why)
    expect(await audit([unsignedPod('web')], { policies: [policy()] })).toMatchObject({
      code: 2,
      report: { clusters: [{ error: expect.stringMatching(why) }] },
    })
  })

  test('evidence for required counts only within one webhook', async () => {
    const requiring = (spec: string) =>
      policyText(world.keys, { name: 'requiring', spec, validations: '    - expression: "true"' })
    const judge = async (spec: string) =>
      (await audit([signedPod('web')], { policies: [policyWith(''), requiring(spec)] })).found
    expect(await judge('')).toEqual([])
    expect(await judge('  failurePolicy: Ignore')).toEqual(['web fail'])
  })

  test('kube-system is judged where the webhooks cover it', async () => {
    const cluster = { webhooks: { safeSelectors: false } }
    const system = unsignedPod('dns', { namespace: 'kube-system' })
    expect((await audit([system], { cluster })).found).toEqual(['dns fail'])
  })

  test('kube-system is judged by the policies of image reviews alone', async () => {
    const policies = [
      policyWith(''),
      policyText(world.keys, { name: 'strict', attestors: ['other'] }),
    ]
    const cluster = { imageReview: { policies: ['signed'] } }
    const system = { namespace: 'kube-system' }
    const pods = [signedPod('good', system), unsignedPod('bad', system)]
    expect(await audit(pods, { policies, cluster })).toMatchObject({
      found: ['bad fail', 'bad not-covered', 'good not-covered'],
      code: 1,
    })
  })

  test('kube-system is not covered, and only break-glass makes that exit with 1', async () => {
    const system = unsignedPod('dns', { namespace: 'kube-system' })
    expect(await audit([system])).toMatchObject({ found: ['dns not-covered'], code: 0 })
    const open = storedNamespace('shop', { 'countersign.dev/break-glass': '' })
    expect(await audit([open, unsignedPod('web')])).toMatchObject({
      found: ['web not-covered'],
      code: 1,
    })
  })

  test.each<[string, () => Setup]>([
    [
      "a policy's",
      () => ({ policies: [policyWith('    namespaceSelector: {matchLabels: {tier: b}}')] }),
    ],
    [
      "the config's",
      () => ({ cluster: { webhooks: { namespaceSelector: selecting('tier', 'b') } } }),
    ],
  ])('%s selector is unknown without the Namespace', async (_, setup) => {
    expect((await audit([signedPod('web')], setup())).findings).toMatchObject([
      { type: 'unknown', message: expect.stringContaining('the dump lacks it') },
    ])
  })
})

test('findings stand by top owner, with their Pods', async () => {
  const owned = (
    apiVersion: string,
    kind: string,
    name: string,
    owner: readonly [string, string, string],
  ) => ({
    apiVersion,
    kind,
    metadata: storedMetadata(name, { owner }),
  })
  const { workloads } = await audit([
    owned('apps/v1', 'ReplicaSet', 'web-1', ['apps/v1', 'Deployment', 'web']),
    owned('apps/v1', 'ReplicaSet', 'web-2', ['apps/v1', 'Deployment', 'web']),
    owned('apps/v1', 'ReplicaSet', 'canary-1', ['argoproj.io/v1alpha1', 'Rollout', 'canary']),
    owned('batch/v1', 'Job', 'nightly-1', ['batch/v1', 'CronJob', 'nightly']),
    unsignedPod('web-1-a', { owner: ['apps/v1', 'ReplicaSet', 'web-1'] }),
    unsignedPod('web-1-b', { owner: ['apps/v1', 'ReplicaSet', 'web-1'] }),
    signedPod('web-2-a', { owner: ['apps/v1', 'ReplicaSet', 'web-2'] }),
    signedPod('canary-1-a', { owner: ['apps/v1', 'ReplicaSet', 'canary-1'] }),
    signedPod('nightly-1-a', { owner: ['batch/v1', 'Job', 'nightly-1'] }),
    signedPod('api-7f-a', {
      owner: ['apps/v1', 'ReplicaSet', 'api-7f'],
      labels: { 'pod-template-hash': '7f' },
    }),
    signedPod('db-0', { owner: ['db.example.com/v1', 'Database', 'db'] }),
    signedPod('bare'),
  ])
  expect(workloads.map(({ kind, name, uid }) => `${kind} ${name} ${uid}`)).toEqual([
    'CronJob nightly uid-nightly',
    'Database db uid-db',
    'Deployment api undefined',
    'Deployment web uid-web',
    'Pod bare uid-bare',
    'Rollout canary uid-canary',
  ])
  expect(workloads[3]).toMatchObject({
    pods: ['web-1-a', 'web-1-b', 'web-2-a'],
    passed: [],
    findings: [{ type: 'fail', policy: 'signed', pods: ['web-1-a', 'web-1-b'] }],
  })
})

describe('--policies', () => {
  const whatIf = async (current: string, proposed: string, pods: JsonObject[]) => {
    const next = path.join(folder, 'next')
    await writePolicies(next, [proposed])
    const { workloads, code } = await audit(pods, {
      policies: [current],
      args: ['--policies', next],
    })
    return { code, isNew: workloads.map(({ findings }) => findings.map(({ isNew }) => isNew)) }
  }

  test('marks what would newly fail', async () => {
    const other = policyText(world.keys, { attestors: ['other'] })
    const found = await whatIf(policyWith(''), other, [signedPod('a'), unsignedPod('b')])
    expect(found).toEqual({ code: 1, isNew: [[true], [false]] })
  })

  test('exits with 0 if nothing would change', async () => {
    const found = await whatIf(policyWith(''), policyWith(''), [unsignedPod('b')])
    expect(found).toEqual({ code: 0, isNew: [[false]] })
  })

  test.each([
    ['Deny', 'policies', 1],
    ['Deny', './policies/', 1],
    ['Audit', 'policies', 0],
  ])("takes no %s as deployed in the config's own folder %s", async (action, own, expected) => {
    const policies = [policyWith(`  validationActions: [${action}]`)]
    const args = ['--policies', `${folder}/${own}`]
    expect((await audit([unsignedPod('b')], { policies, args })).code).toBe(expected)
  })

  test('judges a policy that opts out of background scans too', async () => {
    const spec = '  evaluation: {background: {enabled: false}}'
    const other = policyText(world.keys, { spec, attestors: ['other'] })
    const found = await whatIf(policyWith(spec), other, [signedPod('a'), unsignedPod('b')])
    expect(found).toEqual({ code: 1, isNew: [[true], [false]] })
  })

  test.each([
    ['stays as it is', 'Deny', 'Deny', 0],
    ['only audits', 'Warn', 'Audit', 0],
    ['begins to deny', 'Audit', 'Deny', 2],
  ])('a policy that matches no Pod and %s', async (_, before, after, expected) => {
    const withAction = (action: string) => [
      policyWith(''),
      policyText(world.keys, { name: 'updates', spec: `  validationActions: [${action}]` }).replace(
        'CREATE, ',
        '',
      ),
    ]
    const next = path.join(folder, 'next')
    await writePolicies(next, withAction(after))
    const setup = { policies: withAction(before), args: ['--policies', next] }
    const { code, out } = await run([signedPod('a')], setup)
    const isUnknown = expected === 2
    expect([code, out.includes('what the proposed policy would deny')]).toEqual([
      expected,
      isUnknown,
    ])
    expect(out.includes('\nPolicies whose effect is unknown: updates;')).toBe(isUnknown)
    const { report } = await audit([signedPod('a')], setup)
    const marked = report.policies.filter((each) => each.hasUnknownEffect)
    expect(marked.map(({ key }) => key)).toEqual(isUnknown ? ['updates'] : [])
  })

  test('counts as new what would be denied instead of audited', async () => {
    const found = await whatIf(policyWith('  validationActions: [Audit]'), policyWith(''), [
      unsignedPod('b'),
    ])
    expect(found).toEqual({ code: 1, isNew: [[true]] })
  })
})

test('each attestor has the count of running images that depend on it alone', async () => {
  const both = await world.push('both', ['release', 'other'])
  const pods = [signedPod('a'), signedPod('b'), runningPod('c', [runs(both)]), unsignedPod('d')]
  const policies = [policyText(world.keys, { attestors: ['release', 'other', 'audit'] })]
  expect((await audit(pods, { policies })).report.attestors).toEqual([
    { policy: 'signed', attestor: 'release', images: 2, alone: 1 },
    { policy: 'signed', attestor: 'other', images: 1, alone: 0 },
    { policy: 'signed', attestor: 'audit', images: 0, alone: 0 },
  ])
})

describe('output', () => {
  const pods = () => [
    storedNamespace('shop'),
    unsignedPod('=web\u001b[31m'),
    signedPod('dns', { namespace: 'kube-system' }),
  ]

  test('text names the workload, the reason and the totals, and escapes them', async () => {
    const { out, err } = await run(pods())
    expect(out).toMatch(
      / {2}fail {2}shop\/Pod\/=web\S+ {2}policy signed\n {4}every image must be signed\n/,
    )
    expect(out).toContain('attestor release: no signature')
    expect(out).toContain('not-covered  1 Pod: the webhooks leave namespace kube-system out')
    expect(out).toContain(
      '2 workloads in 1 cluster: 1 failing, 0 unable to restart, 0 unknown, 1 not covered',
    )
    expect(out).not.toContain('\u001b')
    expect(err).toBe('')
  })

  test.each([
    ['what runs fails', 'fails', false],
    ['the tag has moved to an image that fails', 'moves-on', true],
  ])('text has each digest of a finding once if %s', async (_, name, isMoved) => {
    const { tagged, reference, digest, target } = await world.push(name, isMoved ? ['release'] : [])
    const failing = isMoved
      ? (await pushImage(target, { text: 'next', tag: '1.0' })).digest
      : digest
    const validations = `    - expression: images.containers.all(image, verifyImageSignatures(image, [attestors.release]) > 0)
      messageExpression: '"not signed: " + images.containers.join(", ")'`
    const setup = { policies: [policyText(world.keys, { validations })] }
    const pod = runningPod('web', [[tagged, `${reference}@${digest}`]])
    const { out } = await run([pod], setup)
    expect(out).toContain(`not signed: ${tagged}\n    ${tagged}@${digest}\n`)
    expect(out.match(/sha256:\w{64}/g)).toEqual(isMoved ? [failing, digest] : [digest])
    const { findings } = await audit([pod], setup)
    expect(findings[0]?.message).toContain(`not signed: ${tagged}@${failing}`)
  })

  test('YAML has the members of JSON, with the annotations of the policies', async () => {
    const annotations =
      'name: signed\n  annotations: {policies.kyverno.io/severity: high, policies.kyverno.io/category: Supply}'
    const policies = [policyWith('').replace('name: signed', annotations)]
    const { report } = await audit(pods(), { policies })
    const { out } = await run(pods(), { policies, args: ['-o', 'yaml'] })
    expect({ ...parse(out), time: report.time }).toEqual(report)
    expect(report.policies).toMatchObject([{ severity: 'high', category: 'Supply' }])
  })

  test('CSV has a row for each finding, and no formula', async () => {
    const file = path.join(folder, 'audit.csv')
    await run(pods(), { args: ['-o', 'csv', '--output-file', file] })
    expect((await readFile(file, 'utf8')).split('\r\n')).toEqual([
      'cluster,namespace,kind,name,type,policy,new,message,images,reasons,pods',
      expect.stringMatching(/^prod,kube-system,Pod,dns,not-covered,/),
      expect.stringMatching(/^prod,shop,Pod,'=web.*,fail,signed,,every image must be signed,/),
      'prod,,,,coverage,,,2 running images: 1 covered by a policy that denies,,,',
      '',
    ])
  })

  test('a terminal shows progress, which is cleared at the end', async () => {
    const lines: string[] = []
    await run(pods(), { io: { status: (line) => lines.push(line) } })
    expect(lines).toContain('auditing: 1 of 1 cluster listed, 0 of 2 Pods audited')
    expect(lines.at(-1)).toBe('')
  })
})

describe('--html', () => {
  const pods = () => [unsignedPod('web')]

  test('writes the page beside the text, and keeps the exit code', async () => {
    const file = path.join(folder, 'audit.html')
    const { code, out } = await run(pods(), { args: ['--html', file] })
    expect([code, out]).toEqual([1, expect.stringContaining('1 failing')])
    expect(await readFile(file, 'utf8')).toMatch(/^<!doctype html>.*Pods: web</s)
  })

  test('is also a format', async () => {
    expect((await run(pods(), { args: ['-o', 'html'] })).out).toMatch(/^<!doctype html>/)
  })

  test.each([
    ['the dump', 'dump.json', 'it is also an input', /^$/],
    [
      'into a missing folder, and still prints the text',
      'absent/a.html',
      'cannot write',
      /1 failing/,
    ],
  ])('does not write %s', async (_, file, message, out) => {
    expect(await run(pods(), { args: ['--html', path.join(folder, file)] })).toEqual({
      code: 2,
      out: expect.stringMatching(out),
      err: expect.stringContaining(message),
    })
  })
})

describe('input', () => {
  test.each<[string, (pod: JsonObject) => string]>([
    ['a List in YAML', (pod) => stringify({ apiVersion: 'v1', items: [pod], kind: 'List' })],
    ['a single Pod', (pod) => JSON.stringify(pod)],
    [
      'a raw PodList',
      ({ kind: _, apiVersion, ...pod }) =>
        JSON.stringify({ kind: 'PodList', apiVersion, items: [pod] }),
    ],
  ])('%s is read', async (_, write) => {
    expect((await run(write(unsignedPod('web')))).code).toBe(1)
  })

  test.each<[string, string, string[], RegExp]>([
    ['an empty dump', '', [], /dump\.json is empty/],
    ['an empty list', '{"apiVersion": "v1", "kind": "List", "items": []}', [], /no Pods in/],
    [
      'one page of a list',
      '{"kind": "PodList", "apiVersion": "v1", "metadata": {"continue": "a"}, "items": [{}]}',
      [],
      /only one page/,
    ],
    [
      'a dump that is cut off',
      '{"apiVersion": "v1", "kind": "List", "items": [{"kind"',
      [],
      /dump\.json:1/,
    ],
    ['an unknown cluster', '', ['--cluster', 'test'], /has no cluster test; it has prod/],
    ['a missing policy folder', '', ['--policies', 'absent'], /absent/],
  ])('%s exits with 2', async (_, text, args, message) => {
    expect(await run(text, { args })).toEqual({
      code: 2,
      out: '',
      err: expect.stringMatching(message),
    })
  })

  test('an empty file beside a good one exits with 2', async () => {
    const empty = path.join(folder, 'empty.json')
    await writeFile(empty, '')
    expect((await run([signedPod('web')], { args: ['-f', empty] })).code).toBe(2)
  })

  test.each([[{}], [{ containers: [{ name: 'a' }] }], [{ containers: [{ image: 'No Image' }] }]])(
    'a Pod with the spec %j is never clean',
    async (spec) => {
      expect((await audit([{ ...signedPod('web'), spec }])).found).toEqual(['web unknown'])
    },
  )

  test('a registry that is down makes every result unknown', async () => {
    world.registry.failures.add({ kind: 'down' })
    const { found, code } = await audit([signedPod('a'), unsignedPod('b')])
    expect({ found, code }).toEqual({ found: ['a unknown', 'b unknown'], code: 2 })
  })
})
