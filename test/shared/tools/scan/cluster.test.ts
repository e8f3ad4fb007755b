import { describe, expect, test } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { createBreakGlassPolicies } from '#shared/tools/fleet/rbac/break-glass.ts'
import { BREAK_GLASS_LABEL } from '#shared/tools/webhook/selectors.ts'
import { gate, POD, params } from './cluster-fixtures.ts'
import { pod, reported } from './objects.ts'
import { binding, policy, scanned, yamlOf } from './scanned.ts'

const BREAK_GLASS = createBreakGlassPolicies() as JsonObject[]

describe('a scan never passes in silence', () => {
  test.each([
    ['no policies', POD, [], 'no policies were found'],
    ['only the break-glass policy', POD, BREAK_GLASS, 'no policies were found'],
  ])('%s', async (_, text, policies, says) => {
    expect(await scanned(text, policies)).toMatchObject({
      exitCode: 2,
      faults: [{ message: expect.stringContaining(says) }],
    })
  })
})

describe('the cluster is made of the input', () => {
  test('a policy counts wherever it stands, and once if it is given twice', async () => {
    const rules = [policy('p', 'false'), binding('p')]
    const report = await scanned(
      { 'a.yaml': POD, 'z.yaml': yamlOf(...rules, policy('q', 'false')) },
      rules,
    )
    expect([report.faults, reported(report)]).toEqual([
      [],
      ['fail p validations[0]', 'fail q validations[0]'],
    ])
  })
})

describe('the break-glass policy', () => {
  test('does not fail a strict scan in which it matches nothing', async () => {
    const policies = [...BREAK_GLASS, policy('p', 'true'), binding('p')]
    expect(await scanned(POD, policies, { isStrict: true })).toMatchObject({ exitCode: 0 })
  })

  const metadata = { name: 'shop', labels: { [BREAK_GLASS_LABEL]: 'true' } }
  const labelled = yamlOf({ apiVersion: 'v1', kind: 'Namespace', metadata })

  test('does not count a Pod under the label as evaluated', async () => {
    const inside = yamlOf({ ...pod(), metadata: { name: 'web', namespace: 'shop' } })
    const policies = [...BREAK_GLASS, { apiVersion: 'v1', kind: 'Namespace', metadata }]
    expect(await scanned(inside, policies)).toMatchObject({ exitCode: 2, counts: { pass: 0 } })
  })

  test.each([
    ['refuses the label of a user without the permission', { username: 'jane' }, 1],
    ['admits that of an administrator', { username: 'jane', groups: ['system:masters'] }, 0],
    ['is undecided for an unknown user', undefined, 2],
  ])('%s', async (_, user, exitCode) => {
    const report = await scanned(labelled, BREAK_GLASS, { isComplete: true, ...(user && { user }) })
    expect(report).toMatchObject({ exitCode, faults: [] })
  })
})

describe('libraries', () => {
  test('a scanned file cannot replace the params that it is judged by', async () => {
    const report = await scanned(yamlOf(pod(), params(true)), [gate, params(false)])
    expect(report).toMatchObject({ exitCode: 2, counts: { pass: 0 } })
  })
})
