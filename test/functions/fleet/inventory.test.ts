import { expect, test } from 'vitest'
import { createInventory } from './inventory-setup.ts'

const { run, failing, last } = await createInventory()

test('a run logs its own record, a line for each owner and image, and then the counts', async () => {
  const verified = { line: 2, pods: 2, state: 'verified' }
  expect(await run({})).toMatchObject([{ errors: [] }, failing, verified, last])
})

test('an inventory needs the audit', async () => {
  await expect(run({ tasks: { audit: false, sync: true } })).rejects.toMatchObject({
    code: 'CONFIG_INVALID',
  })
})
