import { expect, test } from 'vitest'
import { install, NAME, when } from './generated-names-setup.ts'
import { signed, UNSIGNED, useSignedImages, world } from './setup.ts'

useSignedImages()

test('a Pod gets the verdict of its generated name, and calls nobody if that cannot match', async () => {
  const { tagged } = await world.push('shop/stranger', [])
  const create = await install([when(`${NAME}.startsWith('payments')`)])
  expect((await create(signed.tagged, 'payments-')).said).toBe(signed.pinned)
  expect((await create(tagged, 'payments-')).said).toContain(UNSIGNED)
  expect(await create(tagged, 'web-')).toEqual({ said: tagged, phases: [] })
})

test.each([
  "[request.name, 'web'].exists(name, name.startsWith('payments'))",
  "[object.metadata.name, object.kind].exists(name, name.startsWith('payments'))",
])('a generated name keeps its type in %s', async (condition) => {
  const create = await install([when(condition)])
  expect((await create(signed.tagged, 'payments-')).said).toBe(signed.pinned)
})
