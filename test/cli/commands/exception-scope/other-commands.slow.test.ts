import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { renderDefaultDeny } from '#cli/common/sample-policies/default-deny.ts'
import { when } from '#test/shared/engine/validating/setup.ts'
import { BY_NAME, createProject, exception, FORBIDS } from './project.ts'

describe('lint', () => {
  const LISTED = 'exceptions: { namespaces: [shop] }\n'
  const IN_SHOP = when('request.namespace == "shop"')

  test('--strict passes without exceptions.namespaces', async () => {
    const project = createProject([FORBIDS, exception('shop/waiver', IN_SHOP)])
    expect((await project.run('lint --strict')).code).toBe(0)
  })

  test.each<[string, object, boolean]>([
    ['notes one without images', {}, true],
    ['accepts one with images', { images: ['a.test/redis:7'] }, false],
    ['leaves out one that has expired', { expiresAt: '2020-01-01T00:00:00Z' }, false],
  ])('of the exceptions to default deny, %s', async (_, spec, isNoted) => {
    const policyRefs = [{ kind: 'ImageValidatingPolicy', name: 'default-deny' }]
    const own = exception('shop/waiver', { ...IN_SHOP, ...spec, policyRefs })
    const project = createProject([parse(renderDefaultDeny()), own], LISTED)
    const { err } = await project.run('lint')
    expect(/^note: .*a\.yaml:\d+:\d+: spec: exception shop\/waiver has no images/m.test(err)).toBe(
      isNoted,
    )
  })

  test('notes an entry that no exception needs, and passes --strict', async () => {
    const keys = 'exceptions: { clusterWide: [shop/waiver, shop/gone, lab] }\n'
    const project = createProject([FORBIDS, exception('shop/waiver', BY_NAME)], keys)
    const { code, err } = await project.run('lint --strict')
    expect([code, err.match(/clusterWide lists [^,]+/g)]).toEqual([
      0,
      ['clusterWide lists shop/gone'],
    ])
  })

  test.each(['"*"', 'shop/*', 'shop/', 'a/b/c'])('refuses the entry %s', async (entry) => {
    const project = createProject([FORBIDS], `exceptions: { clusterWide: [${entry}] }\n`)
    const said = expect.stringContaining('expected namespace/name of a policy exception, or')
    expect(await project.run('lint')).toMatchObject({ code: 1, said })
  })
})

test('a test of the project fails for an exception that the project would refuse', async () => {
  const project = createProject([FORBIDS])
  project.write('tests/waiver.yaml', [exception('shop/waiver', BY_NAME)])
  project.write('tests/kyverno-test.yaml', [
    {
      apiVersion: 'cli.kyverno.io/v1alpha1',
      kind: 'Test',
      metadata: { name: 'waiver' },
      policies: ['../policies/a.yaml'],
      exceptions: ['waiver.yaml'],
      resources: ['../bank.yaml'],
      results: [{ policy: 'rule', resources: ['bank/redis'], kind: 'Pod', result: 'skip' }],
    },
  ])
  const { code, said } = await project.run('test @tests')
  expect([code > 0, said]).toEqual([true, expect.stringContaining('clusterWide: [shop/waiver]')])
})
