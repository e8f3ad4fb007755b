import { describe, expect, test } from 'vitest'
import { countersign } from '#test/cli/harness.ts'
import { describeVariants, oneIn } from '#test/runner/variants.ts'
import { clusterPolicy, connaisseur, DIGEST, migrated } from './world.ts'

const image = `reg.example/app:1@${DIGEST}`

describe('Kyverno', () => {
  const flagsOf = (version?: string) => (version ? ['--kyverno-version', version] : [])

  /** A rule for each list of actions. Only the last entry of all is about the image. */
  function withActions(rules: (string | undefined)[][], spec: object) {
    const [rule] = clusterPolicy({}).spec.rules
    const written = rules.map((actions, number) => ({
      ...rule,
      name: `r${number}`,
      verifyImages: actions.map((failureAction, index) => {
        const isLast = number === rules.length - 1 && index === actions.length - 1
        const imageReferences = [isLast ? 'reg.example/*' : 'other.example/*']
        return { ...rule?.verifyImages[0], imageReferences, failureAction }
      }),
    }))
    return clusterPolicy({}, {}, { rules: written, ...spec })
  }

  describeVariants<[string, (string | undefined)[][], object, string[]]>(
    [
      ['Audit after Enforce', [['Enforce'], ['Audit']], {}, ['1.17', 'v1.18.2']],
      [
        'Audit after a second entry with Enforce',
        [['Audit', 'Enforce'], ['Audit']],
        {},
        ['v1.18.2'],
      ],
      ['Audit in a second entry alone', [[undefined, 'Audit']], {}, ['1.17']],
      [
        'no action after Enforce',
        [['Enforce'], [undefined]],
        { validationFailureAction: 'Audit' },
        ['1.17', 'v1.18.2'],
      ],
      ['Audit throughout', [['Audit'], ['Audit']], {}, []],
    ],
    oneIn(3),
  )('%s', (_, rules, spec, denying) => {
    test.each([undefined, '1.17', 'v1.18.2', '1.19'])('in release %s', async (version) => {
      const { code, admits } = await migrated([withActions(rules, spec)], flagsOf(version))
      const isDenied = version ? denying.includes(version) : denying.length > 0
      expect([code, await admits([{ image }])]).toEqual([!version && isDenied ? 1 : 0, [!isDenied]])
    })
  })

  test('an override without namespaces turns no denial into an audit', async () => {
    const validationFailureActionOverrides = [{ action: 'Audit' }]
    const result = await migrated([clusterPolicy({}, {}, { validationFailureActionOverrides })])
    expect([result.code, await result.admits([{ image }])]).toEqual([1, [false]])
  })

  test.each([
    [undefined, 'Enforce', 1],
    ['1.19', 'Enforce', 1],
    ['1.18', 'Enforce', 0],
    ['1.18', 'Audit', 1],
  ])('required without attestors in %s, beside %s, ends with %i', async (version, action, code) => {
    const bare = clusterPolicy({ attestors: [], skipImageReferences: ['reg.example/*'] })
    const other = clusterPolicy({ failureAction: action, imageReferences: ['other.example/*'] })
    const result = await migrated([bare, other], flagsOf(version))
    expect([result.code, await result.admits([{ image }])]).toEqual([code, [false]])
  })

  test.each(['3.5.1', '1', 'latest'])('%s is no version of the app', async (version) => {
    const { code, err } = await countersign(['migrate', '-', ...flagsOf(version)])
    expect([code, err]).toEqual([2, expect.stringContaining('such as 1.18')])
  })
})

describe('Connaisseur 3', () => {
  const flagsOf = (version?: string) => (version ? ['--connaisseur-version', version] : [])
  const allow = (pattern: string) => ({ pattern, validator: 'allow' })
  const deny = (pattern: string) => ({ pattern, validator: 'deny' })

  describeVariants<[string, object[], string, string[]]>(
    [
      ['a longer tag', [allow('r.example/app:v1'), deny('*:*')], 'r.example/app:v10', ['3.4']],
      ['a longer name', [allow('r.example/app')], 'r.example/apps:1', ['3.4']],
      ['a part of a name', [allow('team/*'), deny('*:*')], 'r.example/team/app:1', ['3.4']],
      ['equal rules', [deny('r.example/*:*'), allow('r.example/*:*')], 'r.example/app:1', ['3.4']],
      ['a denial of a part', [deny('team/*'), allow('*:*')], 'r.example/team/app:1', ['3.3']],
      ['a registry', [allow('r.example/*'), deny('*:*')], 'r.example/app:1', ['3.3', '3.4']],
    ],
    oneIn(2),
  )('%s', (_, rules, image, admitting) => {
    test.each([undefined, '3.3', '3.4'])('in release %s', async (version) => {
      const result = await migrated([connaisseur(rules)], flagsOf(version))
      const isAdmitted = version ? admitting.includes(version) : admitting.length === 2
      const code = !version && !admitting.includes('3.3') ? 1 : 0
      expect([result.code, await result.admits([{ image }])]).toEqual([code, [isAdmitted]])
    })
  })

  test("the chart's Redis shows that it is 3.4 or later", async () => {
    const values = { ...connaisseur([allow('r.example/app')]), kubernetes: { redis: {} } }
    const { code, admits } = await migrated([values])
    expect([code, await admits([{ image: 'r.example/apps:1' }])]).toEqual([0, [true]])
  })

  test('the version of the chart is not taken for that of the app', async () => {
    const { code, policies } = await migrated([connaisseur([deny('*:*')])], flagsOf('2.4.0'))
    expect([code, policies]).toEqual([1, []])
  })
})
