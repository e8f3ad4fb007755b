import { describe, expect, test } from 'vitest'
import { MAX_FIELD_ERRORS } from '#shared/tools/apiserver/kinds/validation/field.ts'
import { play } from '../../play.ts'
import { outcomeOf } from './objects-setup.ts'
import { edited, sample } from './samples.ts'

describe('bounds', () => {
  test('the list of errors has an end', async () => {
    const { status } = await outcomeOf({
      of: 'pod',
      with: { 'spec.containers': Array(MAX_FIELD_ERRORS).fill({}) },
    })
    expect(status.details?.causes).toHaveLength(MAX_FIELD_ERRORS)
  })

  test('a rule that costs too much refuses, and is the last to run', async () => {
    const rules = [{ rule: 'self[0].contains(self[0])' }, { rule: 'false' }]
    const path = 'spec.versions.0.schema.openAPIV3Schema.properties.rolls.x-kubernetes-validations'
    const object = {
      apiVersion: 'bakery.example/v1',
      kind: 'Tray',
      metadata: { name: 'a' },
      rolls: ['x'.repeat(20_000)],
    }
    const { status } = await play([edited(sample('definition', ''), { [path]: rules })], { object })
    expect(status.details?.causes).toMatchObject([
      { message: expect.stringContaining('call cost exceeds limit') },
    ])
  })
})
