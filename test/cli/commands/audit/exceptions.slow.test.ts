import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { describeEnded } from '#shared/tools/fleet/audit/exceptions.ts'
import { runningPod } from '#test/fakes/running.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import { policyText } from '#test/fakes/world.ts'
import { runs, type Setup, startAudits, WIDE_EXCEPTIONS } from './setup.ts'

const { world, signed, unsigned, run, audit } = await startAudits(WIDE_EXCEPTIONS)

const PODS = [
  runningPod('legacy', [runs(signed), runs(unsigned)]),
  runningPod('web', [runs(signed)], { labels: { team: 'a' } }),
]
const SIGNED = policyText(world.keys)

const exception = (spec: object = {}, name = 'signed', kind = 'ImageValidatingPolicy') => ({
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'PolicyException',
  metadata: { name: 'waiver', namespace: 'shop' },
  spec: { policyRefs: [{ name, kind }], ...spec },
})
const ofTeam = (spec?: object) => exception(spec, 'team', 'ValidatingPolicy')
const team = (validation = {}) =>
  requireTeam('team', ['pods'], {
    validation,
    spec: { autogen: { podControllers: { controllers: [] } } },
  })

test.each<[string, Setup, (string | number)[]]>([
  ['a whole image policy', { policies: [SIGNED, exception()] }, ['legacy skip', 0]],
  ['one image', { policies: [SIGNED, exception({ images: ['*'] })] }, ['legacy skip', 0]],
  ['a whole ValidatingPolicy', { policies: [team(), ofTeam()] }, ['legacy skip', 0]],
  [
    'a value',
    {
      policies: [
        team({ expression: "object.metadata.name in ['web'] + exceptions.allowedValues" }),
        ofTeam({ allowedValues: ['legacy'] }),
      ],
    },
    ['legacy skip', 0],
  ],
  ['a proposed policy', { proposed: [SIGNED, exception()] }, ['legacy skip', 0]],
])('an exception for %s is a skip only for the Pod that needs it', async (_, setup, expected) => {
  const { found, report, workloads } = await audit(PODS, setup)
  expect(found).toEqual(expected)
  expect(workloads[0]?.findings[0]?.exceptions).toEqual(['shop/waiver'])
  expect(
    workloads.map((each) => [...each.passed, ...(each.passedValidating ?? [])].length),
  ).toEqual([0, 1])
  expect(report.exceptions.map((each) => each.workloads)).toEqual([
    [{ cluster: 'prod', namespace: 'shop', kind: 'Pod', name: 'legacy' }],
  ])
})

describe('an exception that has ended', () => {
  const ENDED = { expiresAt: '2020-01-01T00:00:00Z' }

  test.each<[string, Setup]>([
    ['an image policy', { policies: [SIGNED, exception(ENDED)] }],
    ['one image', { policies: [SIGNED, exception({ ...ENDED, images: [unsigned.tagged] })] }],
    ['a ValidatingPolicy', { policies: [team(), ofTeam(ENDED)] }],
    [
      'a cluster that names it',
      { policies: [SIGNED, exception(ENDED)], cluster: { exceptions: ['shop/waiver'] } },
    ],
  ])('for %s exempts nothing, and is listed with what fails without it', async (_, setup) => {
    const { found, report, workloads } = await audit(PODS, setup)
    expect(found).toEqual(['legacy fail', 1])
    expect(workloads[0]?.findings[0]?.message).toContain('(exception shop/waiver has expired)')
    expect(report.exceptions).toMatchObject([{ hasEnded: true, workloads: [{ name: 'legacy' }] }])
  })

  test.each([
    ['nothing fails', PODS.slice(1), {}],
    ['it never covered what fails', PODS, { images: ['other.test/*'] }],
  ])('is not listed if %s', async (_, pods, spec) => {
    const { report } = await audit(pods, { policies: [SIGNED, exception({ ...ENDED, ...spec })] })
    expect(report.exceptions).toEqual([])
  })

  test("has a sentence for the controller's log", async () => {
    const { report } = await audit(PODS, { policies: [SIGNED, exception(ENDED)] })
    expect(describeEnded(report)).toEqual([
      'exception shop/waiver expired 2020-01-01T00:00:00Z, and is still needed by 1 workload',
    ])
  })

  test('is named in the text', async () => {
    const { out } = await run(PODS, { policies: [SIGNED, exception(ENDED)] })
    expect(out).toMatch(/expired 2020-01-01T00:00:00Z\n.*\n {4}fail {2}shop\/Pod\/legacy/)
  })
})

test('an exception that the cluster does not enable is not listed', async () => {
  const setup = { policies: [SIGNED, exception()], cluster: { exceptions: [] } }
  const { found, report } = await audit(PODS, setup)
  expect([found, report.exceptions]).toEqual([['legacy fail', 1], []])
})

describe('every output names the exception', () => {
  const matchConditions = [{ name: 'legacy', expression: "object.metadata.name != '<img>'" }]
  const spec = { images: [unsigned.tagged], matchConditions, expiresAt: '2999-01-01T00:00:00Z' }
  const print = async (format: string, own: object = spec) =>
    (await run(PODS, { policies: [SIGNED, exception(own)] }, '-o', format)).out
  const covered = `images ${unsigned.tagged} where object.metadata.name != `

  test.each([
    ['text', ['shop/waiver  policy signed', 'skip  shop/Pod/legacy', '1 under an exception']],
    ['csv', ['legacy,skip,signed,,skipped due to policy exception: shop/waiver']],
    ['html', ['skipped due to policy exception: shop/waiver']],
  ])('%s, with what it covers and when it ends', async (format, texts) => {
    const out = await print(format)
    for (const text of [...texts, covered, 'expires 2999-01-01T00:00:00Z'])
      expect(out).toContain(text)
  })

  test('a condition stays text on the page', async () => {
    expect(await print('html')).not.toContain('<img>')
  })

  test('yaml, with only the exempt image', async () => {
    const { clusters, exceptions } = parse(await print('yaml'))
    expect(clusters[0].workloads[0].findings[0].images).toEqual([
      { image: unsigned.tagged, digest: unsigned.digest },
    ])
    expect(exceptions).toMatchObject([{ name: 'shop/waiver', images: spec.images }])
  })

  test.each([
    ['openreports', 'skip', 'exception'],
    ['policyreport', 'skip', 'exception'],
    ['policyreport', 'pass', 'signed'],
  ])('%s, under reportResult: %s', async (format, result, rule) => {
    const [first = ''] = (await print(format, { reportResult: result })).split('\n---\n')
    expect(parse(first).results).toMatchObject([
      { result, rule, properties: { exceptions: 'shop/waiver' } },
    ])
  })
})
