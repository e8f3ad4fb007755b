import { describe, expect, test } from 'vitest'
import { binding, policy, scanned, yamlOf } from '../scanned.ts'

const node = (spec: object) => ({ apiVersion: 'v1', kind: 'Node', metadata: { name: 'a' }, spec })
const RULES = [policy('any', 'true'), binding('any')]

describe('a kind whose validation is not modelled', () => {
  test('passes with a notice', async () => {
    const { exitCode, notices } = await scanned(yamlOf(node({})), RULES)
    expect(exitCode).toBe(0)
    expect(notices).toContainEqual({
      type: 'assumed',
      message: expect.stringContaining('the Node is valid'),
    })
  })

  test('is unknown in a complete cluster, where its policies still run', async () => {
    const { exitCode, objects } = await scanned(yamlOf(node({})), RULES, { isComplete: true })
    expect(exitCode).toBe(2)
    expect(objects).toMatchObject([
      {
        passed: ['any'],
        findings: [{ verdict: 'unknown', message: expect.stringContaining('--dry-run=server') }],
      },
    ])
  })

  test.each([
    [{ effect: 'NoSchedule' }, 'spec.taints[0].key: Required value'],
    [{ key: 'a', effect: 'Never' }, 'spec.taints[0].effect: Unsupported value: "Never"'],
  ])('fails by the required fields and enums of its schema: %j', async (taint, message) => {
    const text = yamlOf(node({ taints: [taint] }))
    const { exitCode, objects } = await scanned(text, RULES, { isComplete: true })
    expect(exitCode).toBe(1)
    expect(objects[0]?.findings).toMatchObject([
      { verdict: 'fail', message: expect.stringContaining(message) },
    ])
  })
})
