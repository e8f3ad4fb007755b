// @module-tag full
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import {
  getExpected,
  getRowFiles,
  getRowName,
  VALIDATING_ROWS,
} from '#test/cli/commands/validating-rows.ts'
import { isMissing } from '#test/cluster/parts/programs.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'

interface ReportResult {
  policy: string
  result: string
  message: string
  resources: { name: string }[]
}

describe.skipIf(isMissing('kyverno'))("ValidatingPolicies in Kyverno's CLI", () => {
  let workspace: Workspace
  beforeAll(() => {
    workspace = new Workspace()
  })
  afterAll(() => workspace.close())

  test('it gives the results and messages that Countersign is held to', async () => {
    const isOld = /Version: v?1\.1[78]\./.test((await workspace.run('kyverno', ['version'])).stdout)
    const rows = VALIDATING_ROWS.filter(({ needs119 }) => !(needs119 && isOld))
    for (const [name, text] of Object.entries(getRowFiles(rows))) workspace.write(name, text)
    const line =
      'apply policy.yaml --resource=resources.yaml --exception=exceptions.yaml --policy-report --output-format=json'
    const { stdout, stderr } = await workspace.run('kyverno', line.split(' '))
    const results: ReportResult[] = stdout
      .split('\n')
      .flatMap((each) => (each.startsWith('{') ? JSON.parse(each).results : []))
    expect(results, `${stderr}${stdout}`).not.toEqual([])
    for (const row of rows) {
      const name = getRowName(row)
      const found = results.filter(
        ({ policy, resources }) => policy.split('/').at(-1) === name && resources[0]?.name === name,
      )
      const expected = getExpected(row)
      // The older releases begin the message of a validation's error differently.
      if (isOld && expected.message) {
        expected.message = expected.message.replace(/^error:/, 'failed to load context:')
      }
      expect.soft(found, row.name).toMatchObject([expected])
    }
  })
})
