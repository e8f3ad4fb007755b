import { expect, test } from 'vitest'
import { nameLeftKeys } from '#cli/commands/deploy/resume/keys.ts'
import { parseState } from '#cli/commands/deploy/terraform-state.ts'
import { recorder } from '#test/cli/harness.ts'
import { describeResource, MARKS, startAws } from './resume-setup.ts'

test.each([
  ['a minute ago is named', 60, false, true],
  ['a day ago is named after a deployment that has failed', 86_400, true, true],
  ['a day ago is otherwise taken for one that was given up', 86_400, false, false],
])('a key without an alias that was created %s', async (_, age, wasUnfinished, isNamed) => {
  const description = 'Countersign signs with this'
  const attributes = {
    arn: 'arn:aws:kms:eu-central-1:111122223333:key/1',
    key_id: '1',
    description,
  }
  const resources = [...MARKS, describeResource('aws_kms_key.this', { attributes })]
  const CreationDate = Math.floor(Date.now() / 1000) - age
  const env = await startAws({
    ListAliases: {},
    ListKeys: { Keys: [{ KeyId: '1' }, { KeyId: '2' }] },
    DescribeKey: { KeyMetadata: { Enabled: true, Description: description, CreationDate } },
  })
  const { io, ran } = recorder({ env })
  const state = parseState(JSON.stringify({ resources }))
  await nameLeftKeys(io, { state: [], wasUnfinished, imports: [] }, state)
  expect(ran.err).toEqual(isNamed ? expect.stringMatching(/Keep it if .* --key-id 2`\n$/) : '')
})
