import { NO_WEBHOOKS } from '../../machine-speed.ts'
import type { Verdict } from '../report.ts'
import { figuresOf, type Measured, printLine } from './report.ts'

export const NAMES = {
  on: 'With replacements',
  off: 'Without replacements',
  bare: NO_WEBHOOKS.name,
  other: 'The other checkout',
}

/** The most that a median may be, as a multiple of the other side's. */
const TARGETS = { listedToBare: 1.5, unlistedToOff: 1.1 }

function figuresOfName(turns: readonly Measured[], wanted: string) {
  return figuresOf(turns.filter(({ name }) => name === wanted))
}

/** The targets of listed Pods. One that cannot be checked is missed. */
export function judgeListed(turns: readonly Measured[]): Verdict[] {
  const { median, invocations, registry } = figuresOfName(turns, NAMES.on)
  const toRatify = median / figuresOf(turns.filter(({ role }) => role === 'ratify')).median
  const toBare = median / figuresOfName(turns, NAMES.bare).median
  return [
    { text: 'no invocation and no registry request', isMet: invocations + registry === 0 },
    { text: `median below Ratify's: ×${toRatify.toFixed(2)}`, isMet: toRatify > 0 && toRatify < 1 },
    judgeRatio('that of no webhooks', toBare, TARGETS.listedToBare),
  ]
}

/** The targets of Pods that are not listed. */
export function judgeUnlisted(turns: readonly Measured[]): Verdict[] {
  const [on, off] = [figuresOfName(turns, NAMES.on), figuresOfName(turns, NAMES.off)]
  return [
    {
      text: 'as many invocations as without replacements',
      isMet: on.invocations === off.invocations,
    },
    judgeRatio('that without replacements', on.median / off.median, TARGETS.unlistedToOff),
  ]
}

/** The target of a Pod under many ValidatingPolicies. Its text also has the ratios of the medians, which have no target. */
export function judgeRestricted(turns: readonly Measured[]): Verdict[] {
  const { median, invocations, registry } = figuresOfName(turns, NAMES.on)
  const ratios = [...new Set(turns.map(({ name }) => name))]
    .filter((name) => name !== NAMES.on)
    .map((name) => `×${(median / figuresOfName(turns, name).median).toFixed(2)} of "${name}"`)
  const text = `no invocation and no registry request, at a median of ${ratios.join(' and ')}`
  return [{ text, isMet: median > 0 && invocations + registry === 0 }]
}

function judgeRatio(other: string, ratio: number, most: number): Verdict {
  const text = `median at most ${most} times ${other}: ×${ratio.toFixed(2)}`
  // A figure of 0 means that nothing was measured.
  return { text, isMet: ratio > 0 && ratio <= most }
}

export function printMeasured(title: string, turns: readonly Measured[]): void {
  console.log(`\n${title}`)
  printLine('', 'median ms', ['p99 ms', 'all ms', 'invoked', 'registry'])
  for (const name of new Set(turns.map((turn) => turn.name))) {
    const { median, p99, elapsedMs, invocations, registry } = figuresOfName(turns, name)
    const cells = [p99, elapsedMs, invocations, registry].map((each) => each.toFixed(1))
    printLine(name, median.toFixed(1), cells)
  }
}
