import type { Random } from '#test/generator/random.ts'
import { drawExpression, drawList, type Expression } from './expressions.ts'
import { drawPatterns } from './patterns.ts'
import { SCALARS, type ScalarShape } from './shapes.ts'

const EQUALITY = ['Equals', 'NotEquals']
const SETS = ['AnyIn', 'AllIn', 'AnyNotIn', 'AllNotIn']
const ORDER = ['GreaterThan', 'GreaterThanOrEquals', 'LessThan', 'LessThanOrEquals']
const DURATIONS = ORDER.map((name) => `Duration${name}`)
/** Kyverno crashes if these get a list with anything but text as their key. */
const OLD_SETS = ['In', 'NotIn']

interface Source {
  random: Random
  /** The objects' values have the types of their shape. */
  hasTypes: boolean
}

type Operand = () => Expression<ScalarShape>

/** The `validate` of a rule, with its `preconditions` and `context` if it has any. */
export function drawConditionRule(source: Source, root: Expression): object {
  const { random } = source
  const context: object[] = []
  const operand: Operand = () => {
    const expression = drawExpression(random, root)
    if (random.chance(0.85)) return expression
    const name = `value${context.length}`
    const fallback = random.chance(0.5) && { default: random.pick(expression.shape.values) }
    context.push({ name, variable: { jmesPath: expression.text, ...fallback } })
    return { ...expression, text: name }
  }
  const foreach = random.chance(0.5) ? drawLoops(source, root, 0) : []
  const validate =
    foreach.length > 0
      ? { foreach }
      : { deny: { conditions: drawConditions(source, operand, true) } }
  const preconditions = random.chance(0.25) ? drawConditions(source, operand, true) : undefined
  return { ...(context.length > 0 && { context }), preconditions, validate }
}

function drawLoops(source: Source, root: Expression, nesting: number): object[] {
  const { random } = source
  const lists = [drawList(random, root), random.chance(0.2) ? drawList(random, root) : undefined]
  return lists.flatMap((list) => {
    if (list === undefined) return []
    const { text, shape } = list
    const element = { text: random.chance(0.2) ? `element${nesting}` : 'element', shape }
    const operand = () => drawExpression(random, element)
    const preconditions = random.chance(0.25) ? drawConditions(source, operand, false) : undefined
    const foreach = nesting === 0 && random.chance(0.4) ? drawLoops(source, element, 1) : []
    if (foreach.length > 0) return { list: text, preconditions, foreach }
    const check =
      shape.type === 'object' && random.chance(0.4)
        ? drawPatterns(random, shape).check
        : { deny: { conditions: drawConditions(source, operand, true) } }
    return { list: text, preconditions, ...check }
  })
}

/** The schema of a `foreach`'s preconditions has neither plain lists nor the oldest operators. */
function drawConditions(source: Source, operand: Operand, allowsOld: boolean): object {
  const { random } = source
  const some = () =>
    Array.from({ length: random.chance(0.7) ? 1 : 2 }, () =>
      drawCondition(source, operand, allowsOld),
    )
  if (random.chance(0.1)) return { any: some(), all: some() }
  if (allowsOld && random.chance(0.15)) return some()
  return { [random.pick(['any', 'all'])]: some() }
}

function drawCondition(source: Source, operand: Operand, allowsOld: boolean): object {
  const { random } = source
  const { text, shape, isList, isUnordered } = operand()
  const key = `{{ ${text} }}`
  const one = () => random.pick((random.chance(0.1) ? random.pick(SCALARS) : shape).values)
  const wild = () => (random.chance(0.2) ? `${String(one()).slice(0, 1)}*` : one())
  const many = () => [wild(), ...random.several(2, wild)]
  const range = () => {
    const at = random.below(shape.values.length)
    return `${shape.values[at]}${random.pick(['-', '-', '!-'])}${random.pick(shape.values.slice(at))}`
  }
  const set = () =>
    random.chance(0.8) ? many() : shape.isOrdered && random.chance(0.6) ? range() : wild()
  const condition = (operators: string[], value: unknown, left: unknown = key) => ({
    key: left,
    operator: random.pick(operators),
    value,
  })
  if (isList) {
    if (random.chance(0.2)) return condition(SETS, key, random.chance(0.5) ? one() : many())
    if (random.chance(0.1)) return condition(OLD_SETS, key, String(one()))
    if (!isUnordered && random.chance(0.1)) return condition(EQUALITY, random.several(2, one))
    return condition(SETS, set())
  }
  if (random.chance(0.06)) {
    const other = operand()
    if (!other.isUnordered)
      return condition(other.isList ? SETS : [...EQUALITY, ...ORDER], `{{ ${other.text} }}`)
  }
  if (random.chance(0.05)) return condition(EQUALITY, `x-${wild()}`, `x-${key}`)
  if (random.chance(0.08)) return condition(EQUALITY, key, wild())
  if (source.hasTypes && random.chance(0.06)) return condition(OLD_SETS, many().map(String))
  if (random.chance(0.25)) return condition(SETS, set())
  if (random.chance(shape.isOrdered ? 0.6 : 0.05)) {
    return condition(random.chance(0.15) ? DURATIONS : ORDER, one())
  }
  return condition(allowsOld && random.chance(0.1) ? ['Equal', 'NotEqual'] : EQUALITY, wild())
}
