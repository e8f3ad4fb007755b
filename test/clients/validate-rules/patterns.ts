import type { Random } from '#test/generator/random.ts'
import { ABSENT } from './objects.ts'
import { isScalar, type MapShape, SCALARS, type ScalarShape, type Shape } from './shapes.ts'

/** A pattern, and a value that is likely to satisfy it. */
export interface DrawnPattern {
  pattern: unknown
  example: unknown
}

/** A rule's `pattern` or `anyPattern`, and an example for each pattern. */
export function drawPatterns(
  random: Random,
  shape: MapShape,
  wrap = (pattern: unknown) => pattern,
): { check: object; examples: unknown[] } {
  const count = random.chance(0.25) ? 2 + random.below(2) : 1
  const drawn = Array.from({ length: count }, () => drawMap(random, shape))
  const patterns = drawn.map(({ pattern }) => wrap(pattern))
  return {
    check: count === 1 ? { pattern: patterns[0] } : { anyPattern: patterns },
    examples: drawn.map(({ example }) => example),
  }
}

function drawPattern(random: Random, shape: Shape): DrawnPattern {
  if (isScalar(shape)) return drawScalar(random, shape)
  if (shape.type === 'object') return drawMap(random, shape)
  const { pattern, example } = drawPattern(random, shape.item)
  // A scalar pattern applies to each item of a list.
  if (isScalar(shape.item) && random.chance(0.4)) return { pattern, example: [example] }
  if (random.chance(0.85)) return { pattern: [pattern], example: [example, example] }
  const second = drawPattern(random, shape.item)
  return { pattern: [pattern, second.pattern], example: [example, second.example] }
}

const ANCHORS = ['', '', '', '', '', '=', '=', '=', '(', '(', 'X', '<']

function drawMap(random: Random, { fields, required, wildcards }: MapShape): DrawnPattern {
  const pattern: Record<string, unknown> = {}
  const example: Record<string, unknown> = {}
  for (let count = 1 + random.below(3); count > 0; count--) {
    const [key, field] = random.pick(Object.entries(fields))
    if (key in example) continue
    const isListOfMaps = field.type === 'array' && field.item.type === 'object'
    // An anchor on a field that is always there would often decide every object alike.
    const anchors = required?.includes(key) && random.chance(0.7) ? [''] : ANCHORS
    const anchor = isListOfMaps && random.chance(0.25) ? '^' : random.pick(anchors)
    const name = (random.chance(0.4) && wildcards?.[key]) || key
    // Kyverno crashes on a `metadata` that is no map.
    const isBare = key !== 'metadata' && anchor !== '^' && random.chance(anchor === 'X' ? 1 : 0.06)
    const drawn = isBare
      ? { pattern: anchor === 'X' ? 'null' : random.pick(['*', '*', '?*']), example: undefined }
      : drawPattern(random, field)
    const written = anchor === '' ? name : `${anchor.replace('(', '')}(${name})`
    // Kyverno refuses a pattern whose labels or annotations are not text.
    pattern[written] = wildcards ? String(drawn.pattern) : drawn.pattern
    example[key] = anchor === 'X' ? ABSENT : drawn.example
  }
  return { pattern, example }
}

function drawScalar(random: Random, shape: ScalarShape): DrawnPattern {
  const at = random.below(shape.values.length)
  const example = shape.values[at]
  const part = () => drawComparison(random, shape, at)
  const any = () => drawComparison(random, shape, random.below(shape.values.length))
  const pattern = random.pick<() => unknown>([
    () => example,
    () => example,
    part,
    part,
    part,
    part,
    () => `${any()} | ${part()}`,
    () => `${part()} & ${part()}`,
    () => `${any()}&${any()}|${part()}`,
    () => (random.chance(0.4) ? null : random.pick(random.pick(SCALARS).values)),
  ])()
  return { pattern, example }
}

/** One operand of `|` and `&`, which the value at this position is likely to satisfy. */
function drawComparison(random: Random, { values, isOrdered }: ScalarShape, at: number): string {
  const text = String(values[at])
  const other = String(random.pick(values))
  const low = random.pick(values.slice(0, at + 1))
  const high = random.pick(values.slice(at))
  if (isOrdered && random.chance(0.7)) {
    return random.pick([
      `>${low}`,
      `>=${low}`,
      `>= ${low}`,
      `<${high}`,
      `<=${high}`,
      `${low}-${high}`,
      `${low}!-${high}`,
      `!${other}`,
    ])
  }
  return random.pick([
    text,
    text,
    `!${other}`,
    `!${other.slice(0, 2)}*`,
    `${text.slice(0, 2)}*`,
    `*${text.slice(-1)}`,
    `?${text.slice(1)}`,
    '?*',
    '*',
  ])
}
