import type { Random } from '#test/generator/random.ts'
import { isScalar, type MapShape, type Scalar, type ScalarShape, type Shape } from './shapes.ts'

/** JMESPath, and the shape of its result on an object that has every field. */
export interface Expression<S extends Shape = Shape> {
  text: string
  shape: S
  /** The result is a list of values of that shape. */
  isList?: boolean
  /** Go gives the keys and values of a map in random order. */
  isUnordered?: true
}

const COUNT: ScalarShape = { type: 'integer', values: [0, 1, 2, 3], isOrdered: true }
const TRUTH: ScalarShape = { type: 'boolean', values: [true, false] }

const quote = (key: string) => (/^\w+$/.test(key) ? key : `"${key}"`)
const literal = (value: Scalar) => (typeof value === 'string' ? `'${value}'` : `\`${value}\``)

/** One step further: into a field of a map, or into the items of a list. */
function drawStep(random: Random, from: Expression): Expression {
  const { text, shape } = from
  if (isScalar(shape)) return from
  if (shape.type === 'array') {
    if (random.chance(0.12))
      return { ...from, text: `${text}[${random.pick([0, 0, 1, -1])}]`, shape: shape.item }
    const filter =
      shape.item.type === 'object' && random.chance(0.3) && drawFilter(random, shape.item)
    // Only flattening keeps a list of lists one list.
    const step = filter
      ? `[?${filter}]${from.isList ? '[]' : ''}`
      : from.isList || random.chance(0.7)
        ? '[]'
        : '[*]'
    return { text: text + step, shape: shape.item, isList: true }
  }
  const [key, field] = random.pick(Object.entries(shape.fields))
  const twins = Object.keys(shape.fields).filter((each) => shape.fields[each] === field)
  if (field.type === 'array' && twins.length > 1 && !from.isList && random.chance(0.5)) {
    return { text: `${text}.[${twins.map(quote).join(', ')}][]`, shape: field.item, isList: true }
  }
  return { ...from, text: `${text}.${quote(key)}`, shape: field }
}

function drawFilter(random: Random, { fields }: MapShape): string {
  const drawTest = () => {
    const [key, field] = random.pick(Object.entries(fields))
    const name = quote(key)
    if (!isScalar(field) || random.chance(0.15)) return random.pick([name, `!${name}`])
    const value = random.pick(field.values)
    const tests = [`${name} == ${literal(value)}`, `${name} != ${literal(value)}`]
    if (typeof value === 'number')
      tests.push(`${name} > ${literal(value)}`, `${name} <= ${literal(value)}`)
    if (typeof value === 'string') tests.push(`contains(${name}, ${literal(value.slice(0, 1))})`)
    return random.pick(tests)
  }
  return random.chance(0.8)
    ? drawTest()
    : `${drawTest()} ${random.pick(['&&', '||'])} ${drawTest()}`
}

/** A list for `foreach`, or undefined if the way that was drawn has none. */
export function drawList(random: Random, root: Expression): Expression | undefined {
  let at = root
  while (!isScalar(at.shape)) {
    if (at.shape.type === 'array' && !at.isList && random.chance(0.4)) {
      return { text: at.text, shape: at.shape.item, isList: true }
    }
    at = drawStep(random, at)
    if (at.isList && at.shape.type !== 'array' && random.chance(0.8)) return at
  }
  return at.isList ? at : undefined
}

/** A scalar or a list of scalars below the root, with defaults and functions around it. */
export function drawExpression(random: Random, root: Expression): Expression<ScalarShape> {
  let at = root
  while (!isScalar(at.shape)) {
    const { text, shape, isList } = at
    if (shape.type === 'object' && !isList && at !== root && random.chance(0.2)) {
      return drawOfMap(random, random.chance(0.5) ? `${text} || \`{}\`` : text, shape)
    }
    if (shape.type === 'array' && !isList && random.chance(0.3)) {
      if (isScalar(shape.item)) return drawOfList(random, { text, shape: shape.item, isList: true })
      return { text: `length(${text}${random.pick(['', ' || `[]`'])})`, shape: COUNT }
    }
    at = drawStep(random, at)
  }
  const found = { ...at, shape: at.shape }
  return at.isList ? drawOfList(random, found) : drawOfScalar(random, found)
}

function drawOfMap(random: Random, text: string, { fields }: MapShape): Expression<ScalarShape> {
  const keys: ScalarShape = { type: 'string', values: Object.keys(fields) }
  const values = Object.values(fields).find(isScalar) ?? keys
  const many = { isList: true, isUnordered: true } as const
  return random.pick<Expression<ScalarShape>>([
    { text: `keys(${text})`, shape: keys, ...many },
    { text: `${text} | keys(@)`, shape: keys, ...many },
    { text: `values(${text})`, shape: values, ...many },
    { text: `sort(keys(${text}))`, shape: keys, isList: true },
    { text: `contains(keys(${text}), ${literal(random.pick(keys.values))})`, shape: TRUTH },
    { text: `length(${text})`, shape: COUNT },
  ])
}

function drawOfList(random: Random, list: Expression<ScalarShape>): Expression<ScalarShape> {
  const { shape } = list
  const text = random.chance(0.4)
    ? `${list.text} || ${random.pick(['`[]`', '`[]`', "''"])}`
    : list.text
  if (random.chance(0.55)) return { ...list, text }
  return random.pick<Expression<ScalarShape>>([
    { text: `length(${text})`, shape: COUNT },
    { text: `${text} | length(@)`, shape: COUNT },
    { text: `contains(${text}, ${literal(random.pick(shape.values))})`, shape: TRUTH },
    { text: `${text} | [0]`, shape },
    { ...list, text: `sort(${text})` },
    { ...list, text: `to_array(${text})` },
  ])
}

function drawOfScalar(random: Random, path: Expression<ScalarShape>): Expression<ScalarShape> {
  const { shape } = path
  const value = random.pick(shape.values)
  const text = random.chance(0.55)
    ? `${path.text} || ${literal(random.pick([value, '']))}`
    : path.text
  if (random.chance(shape.type === 'string' ? 0.55 : 0.85)) return { text, shape }
  const part = String(value)
  const upper = shape.values.map((each) => String(each).toUpperCase())
  const regex = random.pick(['^w', '^[a-z]+$', '[0-9]', '^(db|1.*)$'])
  return random.pick<Expression<ScalarShape>>([
    { text: `to_upper(${text})`, shape: { type: 'string', values: upper } },
    { text: `to_lower(${text})`, shape },
    { text: `length(${text})`, shape: COUNT },
    { text: `contains(${text}, ${literal(part.slice(1, 2))})`, shape: TRUTH },
    { text: `starts_with(${text}, ${literal(part.slice(0, 1))})`, shape: TRUTH },
    { text: `ends_with(${text}, ${literal(part.slice(-1))})`, shape: TRUTH },
    { text: `regex_match('${regex}', ${text})`, shape: TRUTH },
    { text: `${path.text} == ${literal(value)}`, shape: TRUTH },
    { text: `to_array(${text})`, shape, isList: true },
  ])
}
