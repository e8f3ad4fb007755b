import path from 'node:path'
import { describe, expect, test } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { writePolicies } from '#test/fakes/running.ts'
import { policyText } from '#test/fakes/world.ts'
import { audit, folder, policyWith, run, signedPod, unsignedPod, useDumps, world } from './setup.ts'

useDumps()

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
