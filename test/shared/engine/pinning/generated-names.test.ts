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

test('a digest takes no Pod out of a policy that matches its generated name', async () => {
  const isTag = "object.spec.containers.exists(c, !c.image.contains('@'))"
  const denying = when(`${NAME}.startsWith('payments')`, isTag)
    .replace('name: signed', 'name: closed')
    .replace('> 0)', '> 1)')
  const create = await install([when('true'), denying])
  expect((await create(signed.tagged, 'payments-')).said).toContain('denied the request')
  expect((await create(signed.tagged, 'web-')).said).toBe(signed.pinned)
})
