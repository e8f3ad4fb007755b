import { expect } from 'vitest'
import { TYPES_MINOR } from '#shared/tools/apiserver/kinds/load.ts'
import { play } from '../../play.ts'
import { ADMIN, edited, OVENS, sample } from './samples.ts'
import type { ObjectRow } from './tables.ts'

const SCALE = { apiVersion: 'autoscaling/v1', kind: 'Scale', metadata: { name: 'shop' } }

export async function outcomeOf(row: Omit<ObjectRow, 'name'>, minor = TYPES_MINOR) {
  const base = sample(row.of, 'shop')
  const send = (request: object) =>
    play(row.of === 'oven' ? [OVENS] : [], { user: ADMIN, ...request }, { minor })
  const created = await send({ object: edited(base, row.with) })
  if (row.update === undefined) return created
  expect(created.status.message).toBe('')
  const stored = { ...created.object, apiVersion: base.apiVersion! }
  const object = edited(row.via === 'scale' ? SCALE : stored, row.update)
  return send({ operation: 'UPDATE', subresource: row.via, stored, object })
}
