import { product, union } from './groups.ts'
import type { Mark, Summary } from './summary.ts'
import { after, choice, derive, FAILS, FALLIBLE, opaque, reversed, strict } from './summary.ts'

const NEGATED: Partial<Record<Mark, Mark>> = {
  true: 'false',
  false: 'true',
  'has-map': 'no-map',
  'no-map': 'has-map',
  'has-key': 'no-key',
  'no-key': 'has-key',
}

/** `!value`. */
export function not(value: Summary): Summary {
  return derive([reversed(asBool(value))], {
    type: 'bool',
    is: value.is && NEGATED[value.is],
    proves: { ifTrue: value.proves?.ifFalse, ifFalse: value.proves?.ifTrue },
  })
}

/** `left && right`. In CEL a false operand absorbs an error on either side of it. */
export function and(left: Summary, right: Summary): Summary {
  // `has(map) && 'key' in map` does not reveal whether the map has other keys.
  if (left.is === 'has-map' && right.is === 'has-key') return { ...right, assumes: [] }
  const [a, b] = [given(right, asBool(left)), given(left, asBool(right))]
  const isUnion = derive([a, b]).direction === 'increasing'
  return derive([a, b], {
    type: 'bool',
    fails: mayExpose(a, b) || mayExpose(b, a) ? FAILS.unseen : FAILS.never,
    group: (isUnion ? union : product)(a.group, b.group),
    proves: { ifTrue: [...new Set([a, b].flatMap((each) => each.proves?.ifTrue ?? []))] },
  })
}

/** `left || right`. */
export function or(left: Summary, right: Summary): Summary {
  return not(and(not(left), not(right)))
}

/** `test ? yes : no`. A test that varies is understood where one branch is a least or greatest value. */
export function conditional(test: Summary, yes: Summary, no: Summary): Summary {
  const [ifSo, ifNot] = [asBool(test), not(test)]
  const either = choice(given(ifSo, yes), given(ifNot, no))
  const result = { ...either, ...derive([ifSo, either]) }
  if (ifSo.direction === 'constant') return result
  // Branches of different types can be a type error further out, on either input.
  const fails = either.type === 'bool' ? FAILS.never : FAILS.unseen
  if (no.is === 'false') return elseFalse(ifSo, yes, fails)
  if (yes.is === 'true') return not(elseFalse(ifNot, not(no), fails))
  if (yes.is === 'false') return elseFalse(ifNot, no, fails)
  if (no.is === 'true') return not(elseFalse(ifSo, not(yes), fails))
  if (isEmptyOf(no, either)) return elseEmpty(ifSo, either)
  if (isEmptyOf(yes, either)) return elseEmpty(ifNot, either)
  return { ...result, direction: 'unknown' }
}

/** Like `test && value`, except that a false `value` does not absorb an error of the test. */
function elseFalse(test: Summary, value: Summary, fails: number): Summary {
  const reliesOnFalse = test.direction === 'decreasing' && value.is !== 'true'
  const both = and(reliesOnFalse ? strict(test) : test, { ...value, proves: undefined })
  return derive([both], { type: 'bool', fails })
}

function elseEmpty(test: Summary, items: Summary): Summary {
  const result = { ...items, ...derive([strict(test), items]), isPerItem: false }
  const asList = items.type === 'list' ? items : FALLIBLE
  return mayExpose(test, asList) ? { ...result, direction: 'unknown' } : result
}

function isEmptyOf(branch: Summary, { shape }: Summary): boolean {
  return branch.is === 'empty' && shape !== undefined && branch.shape === shape
}

/** A guard that is false on the approximation hides an error that the real input may then meet. */
function mayExpose(guard: Summary, value: Summary): boolean {
  return guard.direction === 'increasing' && value.fails !== FAILS.never
}

/** The value where it counts only if the guard holds. */
function given({ proves }: Summary, value: Summary): Summary {
  return { ...value, assumes: value.assumes.filter((name) => !proves?.ifTrue?.includes(name)) }
}

function asBool(value: Summary): Summary {
  if (value.shape !== undefined) return opaque([value])
  return value.type === 'bool' ? value : after(FALLIBLE, value)
}
