import { expect, test } from 'vitest'
import { objectsAt } from '#shared/json/fields.ts'
import { pod } from '../../examples.ts'
import { play } from '../../play.ts'

test('the plugins add nothing to a Pod that they have completed', async () => {
  const { object } = await play([], { object: pod() })
  const again = await play([], { object: { ...pod(), spec: object!.spec } })
  expect(objectsAt(object, 'spec', 'volumes')).toHaveLength(1)
  expect(again.object!.spec).toEqual(object!.spec)
})
