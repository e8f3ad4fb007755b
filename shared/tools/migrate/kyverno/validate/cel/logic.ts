import type { Formula, Junction } from './formula.ts'
import { print } from './print.ts'

type Op = Junction['op']

export function and(...operands: readonly Formula[]): Formula {
  return join('and', operands)
}

export function or(...operands: readonly Formula[]): Formula {
  return join('or', operands)
}

/** Joins the operands, without constants and repetitions. */
export function join(op: Op, operands: readonly Formula[]): Formula {
  const decisive = op === 'or'
  const all = operands.flatMap((each) => listOperands(op, each))
  if (all.includes(decisive)) return decisive
  const distinct = new Map(all.map((each) => [print(each), each]))
  const of = [...distinct.values()].filter((each) => each !== !decisive)
  return of.length > 1 ? { op, of } : (of[0] ?? !decisive)
}

export function listOperands(op: Op, formula: Formula): readonly Formula[] {
  return typeof formula === 'object' && formula.op === op ? formula.of : [formula]
}

/** The negation, which is moved down to the single tests. */
export function not(formula: Formula): Formula {
  if (typeof formula === 'boolean') return !formula
  switch (formula.op) {
    case 'and':
    case 'or':
      return { op: formula.op === 'and' ? 'or' : 'and', of: formula.of.map(not) }
    case 'if':
      return { ...formula, ifTrue: not(formula.ifTrue), ifFalse: not(formula.ifFalse) }
    case 'has':
    case 'test':
      return { ...formula, isNegated: !formula.isNegated }
    default:
      return { ...formula, op: formula.op === 'all' ? 'exists' : 'all', body: not(formula.body) }
  }
}

export function isSame(one: Formula, other: Formula): boolean {
  return print(one) === print(other)
}

/** A formula, or a function for one that is built only if it is needed. */
export type Lazy = Formula | (() => Formula)

export function branch(condition: Formula, ifTrue: Lazy, ifFalse: Lazy): Formula {
  const build = (lazy: Lazy) => (typeof lazy === 'function' ? lazy() : lazy)
  if (typeof condition === 'boolean') return build(condition ? ifTrue : ifFalse)
  const [yes, no] = [build(ifTrue), build(ifFalse)]
  if (isSame(yes, no)) return yes
  if (typeof yes === 'boolean') return yes ? or(condition, no) : and(not(condition), no)
  if (typeof no === 'boolean') return no ? or(not(condition), yes) : and(condition, yes)
  for (const op of ['and', 'or'] as const) {
    const [a, b] = [listOperands(op, yes), listOperands(op, no)]
    const [aEnd = true, bEnd = false] = [a.at(-1), b.at(-1)]
    if (!isSame(aEnd, bEnd)) continue
    const start = branch(condition, join(op, a.slice(0, -1)), join(op, b.slice(0, -1)))
    return join(op, [start, aEnd])
  }
  return { op: 'if', condition, ifTrue: yes, ifFalse: no }
}

/** A condition that is already CEL. */
export function fromCel(cel: string): Formula {
  if (cel === 'true' || cel === 'false') return cel === 'true'
  return { op: 'test', subject: { root: cel, steps: [] }, write: (text) => text, isNegated: false }
}

/** Groups the members for which `get` returns the same formula. */
export function groupByResult<T>(all: readonly T[], get: (member: T) => Formula) {
  const groups: { result: Formula; members: T[] }[] = []
  for (const member of all) {
    const result = get(member)
    const same = groups.find((each) => isSame(each.result, result))
    if (same) same.members.push(member)
    else groups.push({ result, members: [member] })
  }
  return groups
}
