import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { runningPod, storedMetadata, storedNamespace } from '#test/fakes/running.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import { policyText } from '#test/fakes/world.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { runs, type Setup, startAudits, WIDE_EXCEPTIONS } from './setup.ts'

const { world, signed, unsigned, run, audit } = await startAudits(WIDE_EXCEPTIONS)

const PODS = [runningPod('legacy', [runs(unsigned)]), runningPod('web', [runs(signed)])]

function policy(spec: object = {}, name = 'signed') {
  const document = parse(policyText(world.keys, { name }))
  return { ...document, spec: { ...document.spec, ...spec } }
}
const only = (repository: string) => ({
  matchImageReferences: [{ glob: `${world.registry.host}/${repository}*` }],
})
const SIGNED_ONLY = { matchImageReferences: [{ glob: `${signed.reference}*` }] }
const MISTYPED = policy(only('typo/'))
const NEVER = { matchConditions: [{ name: 'never', expression: "object.metadata.name == 'x'" }] }
const BACKGROUND = { evaluation: { admission: { enabled: false } } }
const team = (spec: object = {}, resource = 'pods') => requireTeam('team', [resource], { spec })
const exception = (spec: object = {}, name = 'signed', kind = 'ImageValidatingPolicy') => ({
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'PolicyException',
  metadata: { name: 'waiver', namespace: 'shop' },
  spec: { policyRefs: [{ name, kind }], ...spec },
})

describe('the running images that policies cover', () => {
  const AUDIT = { validationActions: ['Audit'] }

  testVariants<[string, Setup, [denying: number, auditing: number]]>(
    [
      ['a policy for all images', {}, [2, 0]],
      ['a mistyped glob', { policies: [MISTYPED] }, [0, 0]],
      [
        'a policy that audits the rest',
        { policies: [policy(SIGNED_ONLY), policy(AUDIT, 'b')] },
        [1, 1],
      ],
      ['a cluster in audit mode', { cluster: { mode: 'audit' } }, [0, 2]],
      ['a what-if in that cluster', { cluster: { mode: 'audit' }, proposed: [policy()] }, [2, 0]],
      [
        'an exempt image',
        { policies: [policy(), exception({ images: [unsigned.tagged] })] },
        [1, 0],
      ],
      ['a Deny that is for the background only', { policies: [policy(BACKGROUND)] }, [0, 2]],
    ],
    oneIn(3),
  )('under %s', async (_, setup, [denying, auditing]) => {
    const { report } = await audit(PODS, setup)
    expect(report.clusters[0]?.coverage).toMatchObject({ images: 2, denying, auditing })
  })

  test('an image that also runs where the webhooks are not called is not covered', async () => {
    const system = runningPod('dns', [runs(signed)], { namespace: 'kube-system' })
    const { report } = await audit([...PODS, storedNamespace('kube-system'), system])
    expect(report.clusters[0]?.coverage).toMatchObject({ images: 2, denying: 1, auditing: 0 })
  })

  test('the count says that it lacks a policy which opts out of audits', async () => {
    const optsOut = policy({ evaluation: { background: { enabled: false } } }, 'b')
    const { out } = await run(PODS, { policies: [policy(SIGNED_ONLY), optsOut] })
    expect(out).toContain(
      '2 running images: 1 verified, 1 unchecked (policies that the audit skips',
    )
  })
})

describe('a policy that covers nothing', () => {
  testVariants<[string, object[], string | undefined]>(
    [
      ['a mistyped glob', [MISTYPED], 'matches no image'],
      ['a match condition', [policy(NEVER)], 'matches no image'],
      ['an exception for everything', [policy(), exception()], 'exempt everything'],
      ['a ValidatingPolicy', [team(NEVER)], 'matches no audited object'],
      ['an exempt one', [team(), exception({}, 'team', 'ValidatingPolicy')], 'exempt everything'],
      ['not one that judges one image', [policy(SIGNED_ONLY)], undefined],
      ['not one that fails every Pod', [team()], undefined],
      ['not one whose objects the dump lacks', [policy(), team({}, 'services')], undefined],
    ],
    oneIn(3),
  )('is named: %s', async (_, policies, reason) => {
    const { report } = await audit(PODS, { policies })
    expect(report.clusters[0]?.unusedPolicies?.map(({ message }) => message)).toEqual(
      reason && [expect.stringContaining(reason)],
    )
  })

  test('is not one that judges a workload without Pods', async () => {
    const template = { spec: { containers: [{ name: 'c', image: signed.tagged }] } }
    const metadata = storedMetadata('idle')
    const idle = { apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec: { template } }
    const { report } = await audit([PODS[0]!, idle], { policies: [policy(SIGNED_ONLY)] })
    expect(report.clusters[0]).not.toHaveProperty('unusedPolicies')
  })

  test.each([
    ['text', 'Policies that cover nothing: signed', '2 running images: 2 unchecked'],
    ['yaml', 'unusedPolicies:', 'denying: 0'],
    ['csv', 'prod,,,,unused-policy,signed,', 'prod,,,,coverage,,,2 running images: 2 unchecked'],
    ['html', 'In cluster prod, policy signed covers nothing', '<b>2</b> unchecked'],
    ['openreports', 'cluster prod: policy signed covers nothing', '2 running images: 2 unchecked'],
  ])('is named in %s, with the count, and changes no exit code', async (format, ...texts) => {
    const { code, out, err } = await run(PODS, { policies: [MISTYPED] }, '-o', format)
    for (const text of texts) expect(format === 'openreports' ? err : out).toContain(text)
    expect(code).toBe(0)
  })
})

describe('a policy for the background only', () => {
  const OFF = { evaluation: { ...BACKGROUND.evaluation, background: { enabled: false } } }
  const OTHER = policy(SIGNED_ONLY, 'other')

  testVariants<[string, Setup, (string | number)[]]>(
    [
      ['is judged', { policies: [OTHER, policy(BACKGROUND)] }, ['legacy fail', 1]],
      ['is judged in a project of its own', { policies: [policy(BACKGROUND)] }, ['legacy fail', 1]],
      [
        'may be a ValidatingPolicy',
        { policies: [team(BACKGROUND)] },
        ['legacy fail', 'web fail', 1],
      ],
      ['has its exceptions', { policies: [policy(BACKGROUND), exception()] }, ['legacy skip', 0]],
      [
        'may be listed by a cluster',
        { policies: [OTHER, policy(BACKGROUND)], cluster: { policies: ['other', 'signed'] } },
        ['legacy fail', 1],
      ],
      [
        'is left out of a cluster that does not list it',
        { policies: [OTHER, policy(BACKGROUND)], cluster: { policies: ['other'] } },
        [0],
      ],
      ['is left out if it is off there too', { policies: [OTHER, policy(OFF)] }, [0]],
      [
        'excuses no denial in a what-if',
        { policies: [OTHER, policy(BACKGROUND)], proposed: [OTHER, policy()] },
        ['legacy fail new', 1],
      ],
    ],
    oneIn(3),
  )('%s', async (_, setup, expected) => {
    expect((await audit(PODS, setup)).found).toEqual(expected)
  })

  test('gives no evidence to a policy with `required`, as at admission', async () => {
    const required = policy({ validations: [{ expression: 'true' }] }, 'required')
    const judge = async (spec: object) =>
      (await audit(PODS.slice(1), { policies: [required, policy(spec)] })).found
    expect([await judge({}), await judge(BACKGROUND)]).toEqual([[0], ['web fail', 1]])
  })

  test('cannot be all that a cluster lists', async () => {
    const setup = { policies: [OTHER, policy(BACKGROUND)], cluster: { policies: ['signed'] } }
    const { code, err } = await run(PODS, setup)
    expect([code, err]).toEqual([2, expect.stringContaining('the cluster would admit everything')])
  })
})
