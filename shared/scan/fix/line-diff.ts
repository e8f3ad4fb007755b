import { MAX_DIFF_LOOKAHEAD } from '../../limits/fixes.ts'

/** How many lines of each text have been passed. */
interface Position {
  old: number
  now: number
}

export interface DiffedLine extends Position {
  sign: ' ' | '+' | '-'
  text: string
}

/** Where one added or removed line, and the equal lines after it, lead to. */
interface Step extends Position {
  sign?: '+' | '-'
  previous?: Step
}

type Lines = readonly string[]

/**
 * Myers' algorithm, restarted from its furthest point at intervals. Unbounded, it is quadratic in
 * the number of changes, and fixing a large file makes many thousands.
 */
export function lineDiff(before: Lines, after: Lines): DiffedLine[] {
  const lines: DiffedLine[] = []
  let [old, now] = [0, 0]
  const add = (sign: DiffedLine['sign']) => {
    lines.push({ sign, old, now, text: (sign === '+' ? after[now] : before[old]) ?? '' })
    if (sign !== '+') old++
    if (sign !== '-') now++
  }
  while (old < before.length || now < after.length) {
    for (const step of stepsTo(furthest(before, after, { old, now }))) {
      if (step.sign) add(step.sign)
      while (old < step.old) add(' ')
    }
  }
  return lines
}

function furthest(before: Lines, after: Lines, start: Step): Step {
  let best = start
  const slide = (step: Step): Step => {
    for (; step.old < before.length && before[step.old] === after[step.now]; step.old++) step.now++
    if (step.old + step.now > best.old + best.now) best = step
    return step
  }
  const next = (left: Step | undefined, right: Step | undefined): Step | undefined => {
    const canAdd = right !== undefined && right.now < after.length
    if (left !== undefined && left.old < before.length && !(canAdd && right.old > left.old)) {
      return slide({ old: left.old + 1, now: left.now, sign: '-', previous: left })
    }
    return canAdd
      ? slide({ old: right.old, now: right.now + 1, sign: '+', previous: right })
      : undefined
  }
  // The furthest step on each diagonal.
  let front: (Step | undefined)[] = [slide(start)]
  while (front.length <= MAX_DIFF_LOOKAHEAD && best.old + best.now < before.length + after.length) {
    front = [undefined, ...front].map((left, index, all) => next(left, all[index + 1]))
  }
  return best
}

function stepsTo(last: Step): Step[] {
  const steps: Step[] = []
  for (let step: Step | undefined = last; step; step = step.previous) steps.push(step)
  return steps.reverse()
}
