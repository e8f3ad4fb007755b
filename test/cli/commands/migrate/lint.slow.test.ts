import { describe, expect, test } from 'vitest'
import { scratch } from '../simulate/scratch.ts'
import { clusterPolicy, connaisseur, DIGEST, imagePolicy, keys, migrated } from './world.ts'

const lint = (text: string) => scratch({ 'policy.yaml': text }).run('lint @policy.yaml')

describe('lint of a migrated policy', () => {
  const foreignKey = { keys: { kms: 'pkcs11://token' } }
  const signedBy = (entries: object[], spec = {}) =>
    clusterPolicy({ attestors: [{ count: 1, entries }] }, {}, spec)
  const UNFINISHED = 'the migration is not finished'

  test.each([
    ['Enforce', 'denies'],
    ['Audit', 'fails'],
  ])('warns that an unfinished one with %s %s every image', async (action, verb) => {
    const { code, text } = await migrated([
      signedBy([foreignKey], { validationFailureAction: action }),
    ])
    expect(code).toBe(1)
    expect((await lint(text)).said).toMatch(
      new RegExp(`warning: spec.validations\\[0]: ${UNFINISHED}, so this ${verb} every image`),
    )
  })

  test('stops warning once the variable has been written by hand', async () => {
    const { text } = await migrated([signedBy([foreignKey])])
    const finished = text.replace(/(expression: variables\.images)$/m, '$1.filter(i, i != "a")')
    expect(await lint(finished)).toMatchObject({
      code: 0,
      said: expect.not.stringContaining(UNFINISHED),
    })
  })

  test.each([
    ['that another signer can still satisfy', signedBy([foreignKey, keys('a')])],
    [
      'that denies every image on purpose',
      imagePolicy('**', { authorities: [{ static: { action: 'fail' } }] }),
    ],
  ])('has no such warning for one %s', async (_, source) => {
    const { text } = await migrated([source])
    expect(await lint(text)).toMatchObject({
      code: 0,
      said: expect.not.stringContaining(UNFINISHED),
    })
  })
})

describe('image volumes', () => {
  const skipping = clusterPolicy({ skipImageReferences: ['reg.example/*'] })
  const allowing = connaisseur([
    { pattern: '*:*', validator: 'deny' },
    { pattern: 'reg.example/*', validator: 'allow' },
  ])

  test.each<[string, object, string[], boolean]>([
    ['Kyverno', skipping, [], false],
    ['Kyverno 1.19', skipping, ['--kyverno-version=1.19'], false],
    ['a Kyverno that no longer runs the rule', skipping, ['--kyverno-version=1.20'], true],
    ['Connaisseur', allowing, ['--connaisseur-version=3.10'], false],
    [
      'policy-controller',
      imagePolicy('reg.example/**', { authorities: [{ static: { action: 'pass' } }] }),
      ['--unmatched=deny'],
      true,
    ],
  ])('after %s are checked, or else lint says so', async (_, source, flags, isChecked) => {
    const { code, text, admits } = await migrated([source], flags)
    const image = `reg.example/app:1@${DIGEST}`
    const volumes = [{ name: 'data', image: { reference: `other.example/data:1@${DIGEST}` } }]
    const kinds = ['Pod', 'Deployment', 'CronJob'] as const
    const verdicts = await admits([{ image }, ...kinds.map((kind) => ({ image, volumes, kind }))])
    expect([code, ...verdicts]).toEqual([0, true, ...kinds.map(() => !isChecked)])
    expect((await lint(text)).said.includes('image volumes are not checked')).toBe(!isChecked)
  })
})
