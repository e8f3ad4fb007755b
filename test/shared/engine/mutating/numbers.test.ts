import { expect, test } from 'vitest'
import { fieldAt } from '#shared/json/fields.ts'
import { stringifyJson } from '#shared/json.ts'
import { about, configure, inContainers, mutate, mutating, patch, running } from './setup.ts'

const POD = running('Pod', {
  containers: [{ name: 'app', image: 'web:1', ports: [{ containerPort: 80, protocol: 'TCP' }] }],
})
const apply = (...mutations: object[]) => mutate([mutating('a', mutations)], about(POD))
const add = (value: string) => patch(`op: 'add', path: '/spec/priority', value: ${value}`)
const set = (value: string) => configure(`spec: Object.spec{priority: ${value}}`)

test.each([
  ['json.unmarshal("8099")', '8099'],
  ['json.unmarshal("1e3")', '1000'],
  ['json.unmarshal("-2.0")', '-2'],
  ['math.ceil(1.5)', '2'],
  ['4611686018427387904.0', '4611686018427388000'],
  ['9007199254740993', '9007199254740993'],
  ['0.5', '0.5'],
  ['1e21', '1e+21'],
])('%s is written as %s', async (expression, text) => {
  for (const mutation of [add(expression), set(expression)]) {
    const { object } = await apply(mutation)
    expect(stringifyJson(fieldAt(object, 'spec', 'priority') ?? null)).toBe(text)
  }
})

test.each(["double('NaN')", '1.0 / 0.0'])('%s is an error of the policy', async (expression) => {
  for (const mutation of [add(expression), set(expression)])
    expect((await apply(mutation)).status?.message).toMatch(/Policy a: .*json: unsupported value/)
})

test('a parsed port merges with the same port of the object', async () => {
  const ports = `json.unmarshal('[{"containerPort": 80, "name": "http"}]')`
  expect((await apply(inContainers(`ports: ${ports}`))).patch).toEqual([
    { op: 'add', path: '/spec/containers/0/ports/0/name', value: 'http' },
  ])
})

test('a parsed number passes a test of the same number, and replaces it without a patch', async () => {
  const same = "path: '/spec/containers/0/ports/0/containerPort', value: json.unmarshal('80')"
  const decision = await apply(
    patch(`op: 'test', ${same}`, `op: 'replace', ${same}`, "op: 'add', path: '/a', value: 1"),
  )
  expect(decision.patch).toEqual([{ op: 'add', path: '/a', value: 1 }])
})
