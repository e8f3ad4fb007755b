import { describe, expect, test } from 'vitest'
import { walk } from '#shared/cel/tree.ts'
import { FORMS } from '#shared/policy/analysis/forms.ts'
import { SEED, scale } from '#test/runner/random.ts'
import { checked, ROLES } from './counterexamples.ts'
import { generate } from './grammar.ts'
import { UNSOUND } from './unsound.ts'

describe('the evaluator finds no counterexample to what is accepted', () => {
  test.each([
    {
      name: 'a Pod passes the validations that its review passes',
      role: ROLES.validation,
      count: 150,
    },
    {
      name: 'a Pod that passed still does after a reviewed update',
      role: ROLES.update,
      count: 150,
    },
    { name: 'conditions that skip a review skip its Pod', role: ROLES.condition, count: 100 },
    {
      name: 'an extractor finds no image in a Pod that it misses in the review',
      role: ROLES.extractor,
      count: 50,
    },
    { name: 'more signatures never undo a pass', role: ROLES.counts, count: 150 },
  ])('$name', ({ role, count }) => {
    const accepted = generate([...role.grammars, ...role.pitfalls], role.type, scale(count), SEED)
      .flatMap((source) => checked(source) ?? [])
      .filter((expression) => role.accepts(role.policy(expression)))
    const refuted = accepted.filter((expression) => role.refute(role.policy(expression)))
    expect(refuted.map(({ source }) => source)).toEqual([])
    expect(accepted.length).toBeGreaterThan(count / 5)
  })

  // Random expressions rarely hinge on one operand of one form, so each is also tried on its own.
  const V = `verifyImageSignatures('a', [])`
  const list = `(${V} > 0 ? ['a'] : [])`
  const text = `(${V} > 0 ? 'a' : 'b')`
  const optional = `(${V} > 0 ? optional.none() : optional.of(true))`
  const probes = [
    ...['>', '>=', '<', '<=', '==', '!='].flatMap((is) => [
      `${V} ${is} 1`,
      `1 ${is} ${V}`,
      `${V} ${is} 0`,
    ]),
    ...['+', '-'].flatMap((op) => [`${V} ${op} 1 > 0`, `1 ${op} ${V} > 0`, `1 ${op} ${V} > 1`]),
    ...['&&', '||'].flatMap((op) => [`${V} > 0 ${op} ${V} < 2`, `${V} < 1 ${op} ${V} > 1`]),
    ...[
      'true : false',
      'false : true',
      'true : 1 > 2',
      '2 > 1 : false',
      '1 > 2 : true',
      'false : 2 > 1',
    ].map((branches) => `${V} > 0 ? ${branches}`),
    ...['distinct', 'sort', 'reverse'].map((fn) => `size(${list}.${fn}()) > 0`),
    ...['startsWith', 'endsWith', 'contains', 'matches'].map((fn) => `${text}.${fn}('a')`),
    ...['hasValue()', 'value()', 'orValue(false)', 'or(optional.of(false)).value()'].map(
      (call) => `${optional}.${call}`,
    ),
    ...[`[${list}].flatten()`, `['b'] + ${list}`, `dyn(${list})`, `[${list}][0]`].map(
      (each) => `'a' in ${each}`,
    ),
    `!(${V} > 0)`,
    `${V} in [1]`,
    `${optional}.or(optional.none()).hasValue()`,
    `[true, false, true][${V}]`,
    `${list}[?0].hasValue()`,
    `{${text}: 1}.?a.hasValue()`,
    `optional.of(${V}).value() > 0`,
  ]

  test('each form holds when one operand varies', () => {
    const { policy, accepts, refute } = ROLES.counts
    const isWrong = (source: string) => [policy(checked(source)!)].filter(accepts).some(refute)
    const bothWays = probes.flatMap((probe) => [probe, probe.replace('> 0 ?', '< 1 ?')])
    expect(
      [...new Set(bothWays)].flatMap((probe) => [probe, `!(${probe})`]).filter(isWrong),
    ).toEqual([])
  })

  test('no form of the table is left untried', () => {
    const untried = new Set(Object.keys(FORMS))
    for (const probe of probes) {
      walk(checked(probe)!.ast, (node) => {
        if (node.k === 'call')
          untried.delete(`${node.fn}/${node.args.length + (node.target ? 1 : 0)}`)
      })
    }
    expect([...untried]).toEqual([])
  })
})

describe('an expression that only looks monotone is refused', () => {
  test.each(UNSOUND)('%s', (_, name, source) => {
    const role = ROLES[name]
    const policy = role.policy(checked(source)!)
    expect(role.refute(policy)).toBeDefined()
    expect(role.accepts(policy)).toBe(false)
  })
})
