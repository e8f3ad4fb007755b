import { Environment } from '@marcbachmann/cel-js'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { DEPLOYMENT, KINDS } from '#test/bench/cel-kinds.ts'
import { scale } from '#test/runner/random.ts'
import { run } from './run.ts'

const celJs = new Environment({ enableOptionalTypes: true }).registerVariable('object', 'dyn')

/** cel-js has every int as a bigint. No expression here makes a double. */
function withBigInts(value: unknown): unknown {
  if (typeof value === 'number') return BigInt(value)
  if (Array.isArray(value)) return value.map(withBigInts)
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, withBigInts(item)]))
}

const context = { object: withBigInts(DEPLOYMENT) }
const FAILS = Symbol('fails')

function evaluateWithCelJs(expression: string): unknown {
  const parsed = celJs.parse(expression)
  try {
    return parsed(context)
  } catch {
    return FAILS
  }
}

function evaluateWithOurs(expression: string): unknown {
  const result = run(expression, { object: DEPLOYMENT })
  return result.kind === 'value' ? withBigInts(result.value) : FAILS
}

/** Fills each `_` of a form with one of the parts. */
function form(text: string, ...parts: fc.Arbitrary<string>[]): fc.Arbitrary<string> {
  return fc.tuple(...parts).map((values) => `(${text.replace(/_/g, () => values.shift()!)})`)
}

/** Well-typed expressions in what both implement. They can overflow, divide by zero and miss a key or an index. */
const expressions = fc.letrec<Record<'bool' | 'int' | 'string' | 'list', string>>((tie) => {
  const [bool, int, string, list] = [tie('bool'), tie('int'), tie('string'), tie('list')]
  const oneOf = (leaves: string[], ...forms: fc.Arbitrary<string>[]) =>
    fc.oneof({ maxDepth: 4, depthIdentifier: 'cel' }, fc.constantFrom(...leaves), ...forms)
  const among = (...texts: string[]) => fc.constantFrom(...texts)
  return {
    bool: oneOf(
      ['true', 'false', 'has(object.spec.replicas)', 'has(object.spec.none)'],
      form('!_', bool),
      form('_ _ _', bool, among('&&', '||', '=='), bool),
      form('_ _ _', int, among('==', '!=', '<', '<=', '>', '>='), int),
      form('_ _ _', string, among('==', '<', '>='), string),
      form('_ in _', int, list),
      form('_._(_)', string, among('contains', 'startsWith', 'endsWith'), string),
      form('_._(n, n > _)', list, among('all', 'exists'), int),
    ),
    int: oneOf(
      ['0', '1', '2', '(-7)', '4611686018427387904', 'int(object.spec.replicas)'],
      form('_ _ _', int, among('+', '-', '*', '/', '%'), int),
      form('size(_)', fc.oneof(string, list)),
      form('_[_]', list, int),
      form('_ ? _ : _', bool, int, int),
      form('int(object.spec._)', among('replicas', 'none')),
    ),
    string: oneOf(
      ["''", "'a'", "'pay'", "'é😀'", 'string(object.metadata.name)'],
      form('_ + _', string, string),
      form('string(_)', int),
      form("string(object.?metadata.?_.orValue('none'))", among('name', 'none')),
    ),
    list: oneOf(
      ['[1]', '[3, 0, 2]'],
      form('[_, _]', int, int),
      form('_ + _', list, list),
      form('_.filter(n, n != _)', list, int),
      form('_.map(n, n * _)', list, int),
    ),
  }
})

test.each(KINDS)(
  'cel-js and our CEL agree on a policy that uses $name',
  ({ expression, value }) => {
    expect([evaluateWithOurs(expression), evaluateWithCelJs(expression)]).toEqual([value, value])
  },
)

test.each(['bool', 'int', 'string'] as const)(
  'cel-js and our CEL give the same value or both fail, on generated expressions of type %s',
  async (type) => {
    const drawn = await fc.sample(expressions[type], { numRuns: scale(500, 100) })
    const results = drawn.map((expression) => ({
      expression,
      ours: evaluateWithOurs(expression),
      theirs: evaluateWithCelJs(expression),
    }))
    expect(results.filter(({ ours, theirs }) => ours !== theirs)).toEqual([])
    expect(new Set(results.map(({ ours }) => ours === FAILS))).toEqual(new Set([true, false]))
  },
)
