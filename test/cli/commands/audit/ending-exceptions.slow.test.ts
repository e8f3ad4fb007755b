import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createController } from '#functions/controller.ts'
import { toRunRecord } from '#functions/fleet/run-record.ts'
import { deploymentOf } from '#test/contract/deploy.ts'
import { patternOf, readPage } from '#test/docs/pages.ts'
import { hashOf } from '#test/fakes/review.ts'
import { runningPod, storedMetadata } from '#test/fakes/running.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import { policyText } from '#test/fakes/world.ts'
import { runs, startAudits, WIDE_EXCEPTIONS } from './setup.ts'

const { world, signed, unsigned, run, audit } = await startAudits(WIDE_EXCEPTIONS)
const other = await world.push('other', [])

const NOW = Date.now()
const DAY_SECONDS = 86_400
const SIGNED = policyText(world.keys)
const PODS = [
  runningPod('legacy', [runs(signed), runs(unsigned), runs(other)]),
  runningPod('web', [runs(signed)]),
]

const exception = (name: string, days: number | undefined, spec: object = {}) => ({
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'PolicyException',
  metadata: { name, namespace: 'shop' },
  spec: {
    policyRefs: [{ name: 'signed', kind: 'ImageValidatingPolicy' }],
    ...(days && { expiresAt: new Date(NOW + days * DAY_SECONDS * 1000).toISOString() }),
    ...spec,
  },
})
const of = (...images: { tagged: string }[]) => ({ images: images.map(({ tagged }) => tagged) })
const BOTH = of(unsigned, other)

async function listWarned(objects: object[], policies: (string | object)[], cluster = {}) {
  const { workloads, report } = await audit(objects, { policies, cluster })
  expect(report.exitCode).toBe(0)
  return workloads.flatMap(({ name, warnings = [] }) =>
    warnings.map(({ exceptions }) => `${name} ${exceptions}`),
  )
}

test.each<[string, object[], string[]]>([
  ['an exception that ends within 14 days', [exception('a', 13.9)], ['a']],
  ['none that ends later', [exception('a', 14.1)], []],
  ['none that a later one replaces', [exception('a', 2, BOTH), exception('b', 90, BOTH)], []],
  [
    'none that one without an end replaces',
    [exception('a', 2), exception('b', undefined, BOTH)],
    [],
  ],
  [
    'one that is replaced only in part',
    [exception('a', 2, BOTH), exception('b', 90, of(other))],
    ['a'],
  ],
  [
    'the replacement if that ends soon too',
    [exception('a', 2, BOTH), exception('b', 5, BOTH)],
    ['b'],
  ],
  ['the later one whatever their names', [exception('a', 5, BOTH), exception('b', 2, BOTH)], ['a']],
  [
    'each of two that are needed',
    [exception('a', 2, of(other)), exception('b', 5, of(unsigned))],
    ['a', 'b'],
  ],
  [
    'none whose image passes without it',
    [exception('a', 5, of(signed)), exception('b', 2, BOTH)],
    ['b'],
  ],
])('the audit warns of %s', async (_, exceptions, names) => {
  expect(await listWarned(PODS, [SIGNED, ...exceptions])).toEqual(
    names.map((name) => `legacy shop/${name}`),
  )
})

test('an exception that the cluster leaves out replaces no other', async () => {
  const policies = [SIGNED, exception('a', 2), exception('b', 90)]
  expect(await listWarned(PODS, policies, { exceptions: ['shop/a'] })).toEqual(['legacy shop/a'])
})

test('the audit warns if it cannot tell whether an image passes without the exception', async () => {
  const heal = world.registry.failures.add({ kind: 'status', status: 500 })
  const warned = await listWarned(PODS.slice(1), [SIGNED, exception('a', 2)]).finally(heal)
  expect(warned).toEqual(['web shop/a'])
})

test.each<[string, object[], boolean, string[]]>([
  ['fails', [exception('a', 2, of(other))], false, ['shop/a']],
  ['fails, unless it is needless', [exception('a', 2, of(signed))], false, []],
  ['cannot be checked', [exception('a', 2, BOTH)], true, ['shop/a']],
  [
    'cannot be checked, unless it is replaced',
    [exception('a', 2, BOTH), exception('b', 90, BOTH)],
    true,
    [],
  ],
])('an exception gets its warning beside an image that %s', async (_, more, isDown, names) => {
  const heal = isDown ? world.registry.failures.add({ kind: 'status', status: 500 }) : undefined
  const { workloads } = await audit(PODS.slice(0, 1), { policies: [SIGNED, ...more] }).finally(heal)
  expect((workloads[0]?.warnings ?? []).flatMap(({ exceptions }) => exceptions)).toEqual(names)
})

test('a workload without Pods needs its exception', async () => {
  const template = { spec: { containers: [{ name: 'app', image: unsigned.tagged }] } }
  const spec = { schedule: '0 0 * * *', jobTemplate: { spec: { template } } }
  const job = { apiVersion: 'batch/v1', kind: 'CronJob', metadata: storedMetadata('nightly'), spec }
  expect(await listWarned([job], [SIGNED, exception('a', 2, BOTH)])).toEqual(['nightly shop/a'])
})

test('an object needs its exception to a ValidatingPolicy', async () => {
  const service = { apiVersion: 'v1', kind: 'Service', metadata: storedMetadata('front'), spec: {} }
  const policyRefs = [{ name: 'team', kind: 'ValidatingPolicy' }]
  const policies = [requireTeam('team', ['services']), exception('a', 2, { policyRefs })]
  expect(await listWarned([service, ...PODS], policies)).toEqual(['front shop/a'])
})

const ENDING = { policies: [SIGNED, exception('legacy-builds', 2)] }

test.each(['yaml', 'csv', 'html', 'inventory', 'openreports', 'policyreport'])(
  '-o %s warns',
  async (format) => {
    const { code, out, err } = await run(PODS, ENDING, '-o', format)
    expect([code, out + err]).toEqual([
      0,
      expect.stringContaining('exception shop/legacy-builds expires at'),
    ])
  },
)

test('the text is as the guide shows it', async () => {
  const [shown] = /warning {2}shop[^`]+sync/.exec(readPage('docs/guides/exceptions.md'))!
  expect((await run(PODS, ENDING)).out).toMatch(patternOf(`…${shown}…`))
})

test.each([
  ['the time that a needed exception has left', 2, PODS, 2, [/shop.Pod.legacy: exception shop.a /]],
  ['no time after its end', -1, PODS, 0, [/expired/]],
  ['14 days if it ends later', 200, PODS, 14, []],
  ['14 days if nothing needs it', 2, PODS.slice(1), 14, []],
])('the controller reports %s', async (_, days, pods, daysLeft, warnings) => {
  const controller = { server: 'https://api.shop.test', tokenEnv: 'KUBE', audit: true }
  const deployment = await deploymentOf([parse(SIGNED), exception('a', days, BOTH)], {
    registries: { plainHttp: [world.registry.host] },
    clusters: [{ name: 'prod', tokens: [hashOf('prod')], controller }],
  })
  const done = await createController(deployment, {
    env: { KUBE: 'secret' },
    fetch: async (address, init) =>
      address.startsWith(world.registry.url)
        ? fetch(address, init)
        : Response.json({ items: address.includes('/pods') ? pods : [] }),
    log: () => undefined,
    hash: nodeHash,
    maxBodyBytes: 1000,
  })('prod', new AbortController().signal)
  expect(toRunRecord(done, { ms: 0, now: NOW, metrics: true })).toMatchObject({
    controllerSuccess: 1,
    exceptionSecondsLeft: daysLeft * DAY_SECONDS,
    warnings: warnings.map((each) => expect.stringMatching(each)),
  })
})
