import { expect } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { findFailingFields } from '#shared/tools/scan/attribution/fields.ts'
import { creationOf, describeFailingField, holds, programsFor, withFixes } from './attributed.ts'

export const THING: JsonObject = {
  kind: 'Thing',
  metadata: { name: 'web', namespace: 'shop', labels: { env: 'dev' } },
  on: true,
  n: 1,
  mode: 'lax',
  tags: ['a', 'b'],
  jobs: [
    { name: 'a', safe: true, ports: [80] },
    { name: 'b', safe: false, ports: [443, 22] },
  ],
  hooks: [{ name: 'c' }],
}

export const PARAMS = { kind: 'Limits', n: 3, modes: ['strict', 'firm'], labels: ['env', 'team'] }

export const VARIABLES = Object.entries({
  all: 'object.jobs + object.?extra.orValue([]) + (has(object.hooks) ? object.hooks : [])',
  labels: 'has(object.metadata.labels) ? object.metadata.labels : {}',
  spec: "object.kind == 'Other' ? object.other : has(object.spec) ? object.spec : {}",
  unsafe: 'object.jobs.filter(j, !j.safe)',
  isOff: '!object.on',
}).map(([name, expression]) => ({ name, expression }))

/** Also checks that the validation fails, and that it holds after a complete set of fixes. */
export function attributed(
  expression: string,
  object = THING,
  params: JsonObject = PARAMS,
  variables = VARIABLES,
) {
  const programs = programsFor(expression, expression.includes('variables') ? variables : [])
  const input = creationOf(object, params)
  expect(programs.errors).toEqual([])
  expect(holds(programs, 0, input)).toBe(false)
  const fields = findFailingFields({ programs, index: 0, input })
  if (fields.length > 0 && fields.every(({ fix }) => fix)) {
    expect(holds(programs, 0, creationOf(withFixes(object, fields), params))).toBe(true)
  }
  return fields.map(describeFailingField).join(' ')
}
