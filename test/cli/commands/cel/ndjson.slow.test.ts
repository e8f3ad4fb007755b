import { expect, test } from 'vitest'
import { records } from './run.ts'

const pod = { kind: 'Pod', spec: { containers: [{ name: 'a' }] } }

test('10,000 lines are answered in order', async () => {
  const count = 10_000
  const lines = Array.from({ length: count }, (_, i) => ({
    expr: `object.spec.containers.all(c, c.name != "n${i % 2000}") && object.n + ${i % 1000} >= 0`,
    input: { object: { ...pod, n: i } },
    variables: [{ name: 'n', expr: 'object.n' }],
  }))
  const ran = await records([...lines, { expr: `${count}` }])
  expect(ran.records).toHaveLength(count + 1)
  expect(ran.records.slice(0, -1)).toEqual(
    lines.map(() => expect.objectContaining({ phase: 'ok', value: { bool: true }, varCost: 0 })),
  )
  expect(ran.records.at(-1)).toMatchObject({ value: { int: String(count) } })
})
