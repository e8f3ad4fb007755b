import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { MATCHING_ROWS } from './matching-rows.ts'
import {
  clusterPolicy,
  connaisseur,
  DIGEST,
  imagePolicy,
  migrated,
  type Workload,
} from './world.ts'

/** Offline, nothing that needs a signature is admitted. */
async function expectVerdicts(
  result: Awaited<ReturnType<typeof migrated>>,
  denied: readonly (Workload | string)[],
  admitted: readonly (Workload | string)[],
) {
  const all = [...denied, ...admitted].map((each) =>
    typeof each === 'string' ? { image: each } : each,
  )
  expect(await result.admits(all)).toEqual([
    ...denied.map(() => false),
    ...admitted.map(() => true),
  ])
}

const pinned = (name: string) => `${name}@${DIGEST}`

describe('Kyverno', () => {
  testVariants(MATCHING_ROWS, oneIn(2))(
    '$name',
    async ({ references = ['*'], rule, metadata, matched, unmatched }) => {
      const result = await migrated([
        clusterPolicy({ imageReferences: references }, rule, {}, metadata),
      ])
      expect(result.code).toBe(0)
      await expectVerdicts(result, matched, unmatched)
    },
  )

  const key = 'kubernetes.io/metadata.name'
  const byName = (operator: string, ...values: string[]) => ({
    matchExpressions: [{ key, operator, values }],
  })

  test.each([
    ['one of some names', byName('In', 'shop', 'bank'), ['shop'], ['lab']],
    ['all but a name', byName('NotIn', 'kube-system'), ['shop'], ['kube-system']],
    ['any name', byName('Exists'), ['shop', 'lab'], []],
    ['a pattern and a label', { matchLabels: { [key]: 'sh*', tier: 'prod' } }, ['shop'], ['lab']],
  ])(
    'the written tests pass if namespaces are selected by %s',
    async (_, namespaceSelector, selected, others) => {
      const filter = { resources: { kinds: ['Pod'], namespaceSelector } }
      const inside = (namespace: string) => ({ image: 'reg.example/app', namespace })
      const result = await migrated([clusterPolicy({}, { match: filter })])
      const file = path.join(result.folder, 'tests', result.policies[0]!.name, 'kyverno-test.yaml')
      expect(await readFile(file, 'utf8')).toContain('result: fail')
      await expectVerdicts(result, selected.map(inside), others.map(inside))
      const excluding = await migrated([clusterPolicy({}, { exclude: filter })])
      await expectVerdicts(excluding, others.map(inside), selected.map(inside))
    },
  )

  test('a tag beside a digest and another spelling do not skip an image', async () => {
    const skipImageReferences = ['reg.example/api:dev*', 'docker.io/busybox*', 'reg.example/free/*']
    await expectVerdicts(
      await migrated([
        clusterPolicy({ skipImageReferences, verifyDigest: false, mutateDigest: false }),
      ]),
      [pinned('reg.example/api:dev'), 'library/busybox', 'evil.example/reg.example/free/a'],
      ['reg.example/api:dev1', 'busybox', pinned('reg.example/free/a:1')],
    )
  })

  test('the first override that fits a namespace decides between Deny and Audit', async () => {
    const validationFailureActionOverrides = [
      { action: 'Audit', namespaces: ['lab'] },
      { action: 'Enforce', namespaces: ['lab', 'shop'] },
    ]
    const spec = { validationFailureAction: 'Audit', validationFailureActionOverrides }
    const result = await migrated([clusterPolicy({}, {}, spec)])
    expect(result.policies.map(({ actions }) => actions)).toEqual([['Deny'], ['Audit']])
    const inside = (namespace: string) => ({ image: 'reg.example/app', namespace })
    await expectVerdicts(result, [inside('shop')], [inside('lab'), inside('kube-system')])
  })

  test.each([
    [
      'a label of both a controller and its template',
      {
        match: { any: ['Pod', 'Deployment'].map((kind) => ({ resources: { kinds: [kind] } })) },
        preconditions: [
          { key: "{{ request.object.metadata.labels.a || '' }}", operator: 'Equals', value: 'b' },
        ],
      },
    ],
    ['roles that exclude', { exclude: { clusterRoles: ['admin'] } }],
    ['roles that match', { match: { resources: { kinds: ['Pod'] }, roles: ['shop:ci'] } }],
    [
      'a precondition in JMESPath',
      { preconditions: [{ key: '{{ length(a) }}', operator: 'Equals', value: 1 }] },
    ],
  ])('%s cannot be told, so the rule applies', async (_, rule) => {
    const result = await migrated([clusterPolicy({}, rule)])
    expect([result.code, result.policies[0]?.closed]).toEqual([1, true])
    await expectVerdicts(result, ['reg.example/app'], [])
  })

  test('an excluded group is left alone', async () => {
    const exclude = (name: string) => ({ exclude: { subjects: [{ kind: 'Group', name }] } })
    await expectVerdicts(await migrated([clusterPolicy({}, exclude('system:m*'))]), [], ['nginx'])
    await expectVerdicts(await migrated([clusterPolicy({}, exclude('others'))]), ['nginx'], [])
  })
})

describe('policy-controller', () => {
  const pass = { authorities: [{ static: { action: 'pass' } }] }
  const fail = { authorities: [{ static: { action: 'fail' } }] }

  testVariants(
    [
      [
        'reg.example/*',
        ['reg.example/app/b', 'reg.example.org/app'],
        ['reg.example/app', 'reg.example/app:1'],
      ],
      ['reg.example/**', ['evil.example/reg.example/app'], ['reg.example/app/b']],
      ['*', ['team/app', 'reg.example/app'], ['nginx', 'docker.io/library/nginx:1']],
      ['*/*', ['reg.example/app'], ['team/app', 'nginx']],
      ['reg.example/app@*', ['reg.example/apps'], ['reg.example/app', 'reg.example/app:v1']],
    ],
    oneIn(3),
  )('%s matches what it does there, and the rest is denied', async (glob, others, matched) => {
    const [outside, inside] = [others.map(pinned), matched.map(pinned)]
    await expectVerdicts(await migrated([imagePolicy(glob, pass)]), outside, inside)
    await expectVerdicts(
      await migrated([imagePolicy(glob, fail)], ['--unmatched', 'allow']),
      inside,
      outside,
    )
  })

  test('every matching policy has to pass, for volumes too, in namespaces that opt in', async () => {
    const [good, bad] = [pinned('reg.example/good'), pinned('reg.example/bad')]
    const volumes = [{ name: 'data', image: { reference: bad } }]
    await expectVerdicts(
      await migrated([imagePolicy('**', pass), imagePolicy('reg.example/bad**', fail, 'bad')]),
      [
        bad,
        'reg.example/good:1',
        { image: good, volumes },
        { image: good, volumes, kind: 'CronJob' },
      ],
      [good, { image: bad, namespace: 'lab' }],
    )
  })

  test('a policy covers only the objects of its match', async () => {
    const match = [{ version: 'v1', resource: 'pods', selector: { matchLabels: { free: 'x' } } }]
    const image = pinned('reg.example/app')
    await expectVerdicts(
      await migrated([imagePolicy('**', { ...pass, match })]),
      [image, { image, kind: 'Deployment', labels: { free: 'x' } }],
      [{ image, labels: { free: 'x' } }],
    )
  })

  test('mode and the ConfigMap turn denials into warnings, but a digest is still needed', async () => {
    const config = {
      kind: 'ConfigMap',
      metadata: { name: 'config-policy-controller' },
      data: { 'no-match-policy': 'warn' },
    }
    const result = await migrated([
      imagePolicy('reg.example/**', { ...fail, mode: 'warn' }),
      config,
    ])
    await expectVerdicts(result, ['nginx'], [pinned('nginx'), pinned('reg.example/app')])
  })
})

describe('Connaisseur', () => {
  const rules = (...pairs: [string, string][]) =>
    pairs.map(([pattern, validator]) => ({ pattern, validator }))

  testVariants([2, 3])(
    'in release %i the most specific rule wins, whatever the order',
    async (release) => {
      const policy = rules(
        ['reg.example/free/secret*:*', 'deny'],
        ['reg.example/free/*:*', 'allow'],
        [pinned('docker.io/library/redis'), 'allow'],
        ['*:*', 'deny'],
      )
      for (const each of [policy, policy.toReversed()]) {
        await expectVerdicts(
          await migrated([connaisseur(each, {}, release)]),
          ['reg.example/free/secrets', 'redis', 'evil.example/reg.example/free/a:1'],
          ['reg.example/free/a', pinned('reg.example/free/a/b:1'), pinned('redis')],
        )
      }
    },
  )

  test.each([
    [2, true],
    [3, false],
  ])('of two equal rules, release %i takes the first: %s', async (release, isFirst) => {
    const result = await migrated(
      [connaisseur(rules(['r.example/*:*', 'allow'], ['r.example/*:*', 'deny']), {}, release)],
      ['--connaisseur-version', `${release}.8`],
    )
    expect(await result.admits([{ image: 'r.example/app' }, { image: 'nginx' }])).toEqual([
      isFirst,
      false,
    ])
  })

  test('where the winner depends on the image, both rules apply', async () => {
    const policy = rules(['*:*', 'allow'], ['*/team/*:*', 'allow'], ['docker.io/*/*:*', 'deny'])
    const result = await migrated([connaisseur(policy)])
    expect(result.code).toBe(1)
    await expectVerdicts(result, ['team/app'], ['reg.example/team/app'])
  })

  test('ignored namespaces and, with podsOnly, controllers are left alone', async () => {
    const features = {
      namespacedValidation: { mode: 'ignore' },
      resourceValidationMode: 'podsOnly',
    }
    await expectVerdicts(
      await migrated([connaisseur(rules(['*:*', 'deny']), { features })]),
      ['nginx'],
      [
        { image: 'nginx', namespace: 'lab' },
        { image: 'nginx', kind: 'Deployment' },
      ],
    )
  })
})
