import { spellField } from '../../../../cel/compile/parse/lexer.ts'
import { groupsOf } from '../../../grouped.ts'
import { ITEM_CHARS, REQUEST_ITEMS } from './cost.ts'
import { EACH_ITEM, EACH_VALUE, type Read } from './reads.ts'
import { and, or, quote } from './text.ts'

// These functions write CEL that counts the items which policies read. It tests each type first,
// because a policy may expect another one, and an error would refuse the request.

/** CEL that is true if the parts of a request that are read have at most so many items. */
export function limitItems(reads: readonly Read[], maxItems: number): string {
  const isOfRequest = ({ path }: Read) => path[0] === '.request'
  const limit = (some: readonly Read[], most: number) =>
    listPasses(some).map((pass) => `(${countInRoots(pass, [])} <= ${most})`)
  const ofObjects = reads.filter((read) => !isOfRequest(read))
  return and(...limit(ofObjects, maxItems), ...limit(reads.filter(isOfRequest), REQUEST_ITEMS))
}

/** What CEL charges for a step of `map` and for adding up its result, beside the step's own operations. */
const STEP_COST = 20

/** Estimates the highest cost of counting one item. No operation of the count costs more than one unit. */
export function estimateCountingCost(reads: readonly Read[]): number {
  const costs = listPasses(reads).map((pass) => {
    const steps: string[] = []
    countInRoots(pass, steps)
    const getCost = (step: string) =>
      (step.match(/\w+|[+/]|==/g) ?? []).length + STEP_COST * step.split('.map(').length
    return Math.max(0, ...steps.map(getCost))
  })
  return costs.reduce((sum, cost) => sum + cost, 0)
}

const isLoop = (step: string | undefined) => step === EACH_ITEM || step === EACH_VALUE

/**
 * Splits the count into passes, because counting a huge object could itself exceed the cost limit.
 * Each pass but the last checks the sizes of the lists that the next pass iterates over, from the
 * outermost inwards.
 */
function listPasses(reads: readonly Read[]): (readonly Read[])[] {
  const passes: Read[][] = []
  for (const { path } of reads) {
    const ends = path.flatMap((step, at) => (isLoop(step) ? [at] : []))
    for (const [depth, end] of ends.entries()) {
      passes[depth] ??= []
      passes[depth].push({ path: path.slice(0, end), use: 'items' })
    }
  }
  return reads.length === 0 ? [] : [...passes, reads]
}

/** These fields are never lists in a Pod, ReplicaSet or Job, so `.?` on them cannot fail. */
const MAPS = ['.spec', '.template', '.metadata']

/**
 * Returns CEL that adds up the items of all reads. Parts that are read in the same way, such as the
 * containers of a Pod and of a template, share one subexpression. `steps` collects the body of each
 * generated loop.
 */
function countInRoots(reads: readonly Read[], steps: string[]): string {
  const split = reads.map(({ path, use }) => {
    const last = path.findIndex((step, at) => at > 0 && !MAPS.includes(step))
    const end = last < 0 ? path.length : last + (isLoop(path[last]) ? 0 : 1)
    return { part: select(path.slice(0, end)), inside: { path: path.slice(end), use } }
  })
  const parts = groupsOf(split, ({ part }) => part).map((same) => {
    const inside = same.map((each) => each.inside)
    return { part: same[0].part, text: count(inside, 'part', 0, steps) }
  })
  return add(
    groupsOf(parts, ({ text }) => text).map(
      (same) => `[${same.map(({ part }) => part).join(', ')}].map(part, ${same[0].text}).sum()`,
    ),
  )
}

/** CEL for the value at this path of fields, which is 0 if one of them is missing. */
function select(path: readonly string[]): string {
  const [root, ...fields] = path.map((step) => step.slice(1))
  const start = root === 'request' ? 'dyn(request)' : `${root}`
  const members = fields.map((name) =>
    spellField(name) === name ? `.?${name}` : `[?${quote(name)}]`,
  )
  return fields.length === 0 ? start : `${start}${members.join('')}.orValue(0)`
}

function count(reads: readonly Read[], value: string, depth: number, steps: string[]): string {
  const isUsed = (use: Read['use']) => reads.some((r) => r.path.length === 0 && r.use === use)
  const ifType = (types: readonly string[], term: string) =>
    `(${or(...types.map((type) => `type(${value}) == ${type}`))} ? ${term} : 0)`
  const isVisited = reads.some(({ path }) => isLoop(path[0]))
  const terms: string[] = []
  if (isUsed('compared') || isUsed('text')) {
    const isCounted = isVisited || isUsed('items')
    const types = isUsed('compared') && !isCounted ? ['string', 'list', 'map'] : ['string']
    terms.push(ifType(types, `size(${value}) / ${ITEM_CHARS}`))
  }
  if (isVisited) terms.push(ifType(['list', 'map'], countEach(reads, value, depth, steps)))
  else if (isUsed('items')) terms.push(ifType(['list', 'map'], `size(${value})`))
  const fields = groupByField(reads).map(([name, inside]) => {
    const isPlain = spellField(name) === name
    const member = isPlain ? `${value}.${name}` : `${value}[${quote(name)}]`
    const isThere = isPlain ? `has(${member})` : `${quote(name)} in ${value}`
    return `(${isThere} ? ${count(inside, member, depth, steps)} : 0)`
  })
  if (fields.length > 0) terms.push(ifType(['map'], add(fields)))
  return add(terms)
}

function countEach(reads: readonly Read[], value: string, depth: number, steps: string[]): string {
  const [item, member] = [`i${depth}`, `v${depth}`]
  const [ofItems, ofValues] = [enter(reads, EACH_ITEM), enter(reads, EACH_VALUE)]
  const terms = ['1']
  if (ofItems.length > 0) terms.push(count(ofItems, item, depth + 1, steps))
  if (ofValues.length > 0) {
    const each = `type(${value}) == map ? ${value}[${item}] : ${item}`
    terms.push(`[${each}].map(${member}, ${count(ofValues, member, depth + 1, steps)})[0]`)
  }
  steps.push(add(terms))
  return `${value}.map(${item}, ${add(terms)}).sum()`
}

/** Returns the reads whose paths start with this step, with the step removed. */
function enter(reads: readonly Read[], step: string): Read[] {
  return reads.flatMap(({ path, use }) => (path[0] === step ? [{ path: path.slice(1), use }] : []))
}

function groupByField(reads: readonly Read[]): [name: string, inside: Read[]][] {
  const steps = reads.flatMap(({ path: [step] }) => (step?.startsWith('.') ? [step] : []))
  return groupsOf(steps, (step) => step).map(([step]) => [step.slice(1), enter(reads, step)])
}

/** Each `+` nests an expression deeper, and the parser has a limit for that. */
const MAX_ADDED_TERMS = 8

function add(terms: readonly string[]): string {
  return terms.length > MAX_ADDED_TERMS ? `[${terms.join(', ')}].sum()` : terms.join(' + ')
}
