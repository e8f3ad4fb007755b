import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { attest } from '#cli/emulators/publish/sign.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createController } from '#functions/controller.ts'
import { deploymentOf } from '#test/contract/deploy.ts'
import { patternOf, readPage } from '#test/docs/pages.ts'
import { printedBlock } from '#test/fakes/block.ts'
import { hashOf } from '#test/fakes/review.ts'
import { runningPod, storedMetadata } from '#test/fakes/running.ts'
import { SCAN, scanOf } from '#test/fakes/scans.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import type { PushedImage } from '#test/fakes/world.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { runs, startAudits, WIDE_EXCEPTIONS } from './setup.ts'

const { world, signed, run, audit } = await startAudits(WIDE_EXCEPTIONS)
const NOW = Date.now()
const HOUR_MS = 3_600_000
const inHours = (hours: number) => new Date(NOW + hours * HOUR_MS).toISOString()

const RECIPE = parse(readFileSync('examples/pipeline/policies/scanned.yaml', 'utf8'))
RECIPE.spec.matchImageReferences = [{ glob: `${world.registry.host}/scanned-*` }]
RECIPE.spec.attestors[0].cosign.key.data = world.keys.other
const withSpec = (spec: object) => ({ ...RECIPE, spec: { ...RECIPE.spec, ...spec } })

const DATE = 'timestamp(extractPayload(i, attestations.scan).predicate.metadata.scanFinishedOn)'
const AGE = `time.now() - ${DATE}`
const within = (hours: number) => `${AGE} < duration('${hours}h')`
const requiring = (check: string) =>
  withSpec({
    validations: [RECIPE.spec.validations[0], { expression: `variables.images.all(i, ${check})` }],
  })

let pushed = 0
async function pushScanned(hours: number, ...severities: string[]) {
  const image = await world.push(`scanned-${++pushed}`, [])
  const predicate = scanOf(NOW - hours * HOUR_MS, ...severities)
  await attest(image.target, image, world.signers.other, {
    predicateType: SCAN,
    predicate,
    layout: 'tag',
  })
  return image
}
const podOf = (...images: PushedImage[]) => runningPod('web', images.map(runs))

/** The hours that each warning leaves, and the exit code. */
async function listHoursLeft(objects: object[], policies: object[], cluster = {}) {
  const { workloads, report } = await audit(objects, { policies, cluster })
  const hours = workloads
    .flatMap(({ warnings = [] }) => warnings.filter(({ type }) => type === 'time-runs-out'))
    .map(({ expiresAt = '' }) => (Date.parse(expiresAt) - NOW) / HOUR_MS)
  return [hours, report.exitCode]
}

testVariants<[string, number[], number[], number]>(
  [
    ['no warning with a daily scan', [25], [], 0],
    ['no warning until half of the limit has passed', [83], [], 0],
    ['a warning more than three days before the first denial', [85], [83], 0],
    ['a warning in the last hour', [167], [1], 0],
    ['one warning, with the time of its oldest scan', [1, 100, 120], [48], 0],
    ['the warning beside the finding once it is denied', [170], [-2], 1],
    ['the warning if several scans have run out', [170, 180], [-12], 1],
  ],
  oneIn(3),
)('under the recipe, a workload gets %s', async (_, ages, hours, code) => {
  const images = await Promise.all(ages.map((age) => pushScanned(age)))
  expect(await listHoursLeft([podOf(...images)], [RECIPE])).toEqual([hours, code])
})

test.each([100, 170])('a scan of %d hours with a critical finding gets no warning', async (age) => {
  const pod = podOf(await pushScanned(age, 'CRITICAL'))
  expect(await listHoursLeft([pod], [RECIPE])).toEqual([[], 1])
})

const until = (hours: number) => `time.now() < timestamp('${inHours(hours)}')`

testVariants<[string, string, number, number[]]>(
  [
    ['two days is quiet with daily scans', within(48), 26, []],
    ['two days warns in its last quarter', within(48), 37, [11]],
    ['six hours is quiet with hourly scans', within(6), 2, []],
    ['90 days is quiet until its last 14', within(2160), 1800, []],
    ['90 days warns in its last 14', within(2160), 1900, [260]],
    ['a day that is added to the date', `${DATE} + duration('24h') >= time.now()`, 2, []],
    ['a day that is added, near its end', `${DATE} + duration('24h') >= time.now()`, 20, [4]],
    ['two days less an hour', `${DATE} + duration('48h') - duration('1h') > time.now()`, 2, []],
    ['a day that is computed', `${AGE} <= duration(string(size(i) > 0 ? 24 : 1) + 'h')`, 2, []],
    ['a week that is negated', `!(${AGE} > duration('168h'))`, 100, [68]],
    ['a fixed date that is far', until(100), 1, []],
    ['a fixed date that is near', until(80), 1, [80]],
    ['a week that another condition makes up for', `${within(168)} || size(i) > 0`, 160, []],
    ['a week that a longer one follows', `${within(168)} || ${within(200)}`, 160, [40]],
    ['a week that is broken only for an hour', `${within(168)} || !(${within(169)})`, 160, [8]],
    [
      'a day beside a date that changes nothing',
      `${within(24)} && (${until(50)} || i != '')`,
      1,
      [],
    ],
    ['a least age', `${AGE} > duration('24h')`, 30, []],
  ],
  oneIn(3),
)('a limit of %s', async (_, check, age, hours) => {
  const pod = podOf(await pushScanned(age))
  expect(await listHoursLeft([pod], [requiring(check)])).toEqual([hours, 0])
})

const ageing = await pushScanned(100)
const AGEING = [podOf(ageing)]
const exception = (hours: number) => ({
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'PolicyException',
  metadata: { name: 'late', namespace: 'shop' },
  spec: {
    policyRefs: [{ name: 'scanned', kind: 'ImageValidatingPolicy' }],
    expiresAt: inHours(hours),
  },
})
const template = { spec: { containers: [{ name: 'app', image: ageing.tagged }] } }
const IDLE = {
  apiVersion: 'batch/v1',
  kind: 'CronJob',
  metadata: storedMetadata('nightly'),
  spec: { schedule: '0 0 * * *', jobTemplate: { spec: { template } } },
}
const LEASE = requireTeam('lease', ['pods'], { spec: { validations: [{ expression: until(5) }] } })

testVariants<[string, object[], object[], object, number[]]>(
  [
    ['a workload without Pods', [IDLE], [RECIPE], {}, [68]],
    ['a cluster with a verified list', AGEING, [RECIPE], { replacements: {} }, [68]],
    ['a workload whose exception ends before its scan', AGEING, [RECIPE, exception(9)], {}, [68]],
    ['no workload whose exception lasts longer', AGEING, [RECIPE, exception(900)], {}, []],
    ['a ValidatingPolicy', AGEING, [LEASE], {}, [5]],
  ],
  oneIn(3),
)('the audit warns for %s', async (_, objects, policies, cluster, hours) => {
  expect(await listHoursLeft(objects, policies, cluster)).toEqual([hours, 0])
})

test('under default deny, only the policy with the limit is named', FULL_ONLY, async () => {
  const denying = parse(readFileSync('examples/pipeline/policies/default-deny.yaml', 'utf8'))
  const signer = {
    ...RECIPE,
    metadata: { name: 'scanned', annotations: { 'countersign.dev/signer': 'scan' } },
  }
  const { workloads } = await audit(AGEING, { policies: [signer, denying] })
  expect(workloads).toMatchObject([{ findings: [], warnings: [{ policy: 'scanned' }] }])
})

test('a warning costs no request to the registry', FULL_ONLY, async () => {
  const count = async (hours: number) => {
    const pod = podOf(await pushScanned(hours))
    world.registry.requests.length = 0
    await audit([pod], { policies: [RECIPE] })
    return world.registry.requests.length
  }
  expect(await count(100)).toBe(await count(1))
})

test('a turn that needs a registry which is down gets a warning too', async () => {
  const check = `${within(168)} || verifyImageSignatures('${signed.pinned}', [attestors.scanner]) > 0`
  const policy = requiring(check)
  policy.spec.matchImageReferences = [{ glob: `${world.registry.host}/*` }]
  const heal = world.registry.failures.add({ kind: 'status', status: 500 }, { on: /\/signed\// })
  const { workloads } = await audit(AGEING, { policies: [policy] }).finally(heal)
  expect(workloads).toMatchObject([
    { findings: [], warnings: [{ message: expect.stringContaining('may fail policy scanned') }] },
  ])
})

const FORMATS = ['text', 'csv', 'html', 'inventory', 'openreports', 'policyreport']
const IN_HOURS = requiring(`(${AGE}).getHours() < 168`)
const IN_CONDITION = withSpec({ matchConditions: [{ name: 'trial', expression: until(900) }] })
const CANNOT_TELL = 'when time will make a workload fail policy scanned'

test.each(FORMATS)('-o %s warns, or says that it cannot tell', async (format) => {
  for (const [policy, text] of [
    [RECIPE, 'will fail policy scanned from'],
    [IN_HOURS, CANNOT_TELL],
  ]) {
    const { code, out, err } = await run(AGEING, { policies: [policy] }, '-o', format)
    expect([code, out + err]).toEqual([0, expect.stringContaining(text)])
  }
})

test.each([
  ['a policy whose match condition reads the time', IN_CONDITION, true],
  ['no policy that only compares', RECIPE, undefined],
])('the audit cannot tell for %s', async (_, policy, hasUnforeseenTime) => {
  const { report } = await audit(AGEING, { policies: [policy] })
  expect(report.policies.map((each) => each.hasUnforeseenTime)).toEqual([hasUnforeseenTime])
})

test('the text is as the guide shows it', FULL_ONLY, async () => {
  const [shown] = /warning {2}shop[^`]+time\n/.exec(readPage('docs/guides/built-and-scanned.md'))!
  expect((await run(AGEING, { policies: [RECIPE] })).out).toMatch(patternOf(`…${shown}…`))
})

const fresh = await pushScanned(1)
const blocking = ({ digest, reference }: PushedImage) => printedBlock([digest], [reference])
const counts = (auditFindings: number, auditBlocked: number, auditExpiring: number) => ({
  auditFindings,
  auditBlocked,
  auditExpiring,
})

testVariants<[string, object[], object[], object, RegExp[]]>(
  [
    ['nothing for a fresh scan', [podOf(fresh)], [RECIPE], counts(0, 0, 0), []],
    ['a scan that runs out', AGEING, [RECIPE], counts(0, 0, 1), [/shop.Pod.web: it will fail/]],
    ['that it cannot tell', AGEING, [IN_HOURS], counts(0, 0, 0), [/cannot tell when time/]],
    ['a blocked digest that runs', AGEING, [blocking(ageing)], counts(1, 1, 0), []],
    [
      'a blocked digest that would start only as a finding',
      [IDLE],
      [blocking(ageing)],
      counts(1, 0, 0),
      [],
    ],
  ],
  oneIn(3),
)('the controller reports %s', async (_, objects, policies, metrics, warnings) => {
  const controller = { server: 'https://api.shop.test', tokenEnv: 'KUBE', audit: true }
  const deployment = await deploymentOf(policies, {
    registries: { plainHttp: [world.registry.host] },
    clusters: [{ name: 'prod', tokens: [hashOf('prod')], controller }],
  })
  const resource = objects.includes(IDLE) ? '/cronjobs' : '/pods'
  const logged: object[] = []
  await createController(deployment, {
    env: { KUBE: 'secret' },
    fetch: async (address, init) =>
      address.startsWith(world.registry.url)
        ? fetch(address, init)
        : Response.json({ items: address.includes(resource) ? objects : [] }),
    log: (record) => void logged.push(record),
    metrics: true,
    hash: nodeHash,
    maxBodyBytes: 1000,
  })('prod', new AbortController().signal)
  expect(logged).toMatchObject([
    { ...metrics, errors: [], warnings: warnings.map((each) => expect.stringMatching(each)) },
  ])
})
