import type { Node } from '../../../../cel/ast.ts'
import { estimateCost } from './cost.ts'
import type { Read } from './reads.ts'
import { estimateCountingCost, limitItems } from './size.ts'

// These functions find out how large an object may be for the condition to evaluate policies.

/** What the cost of evaluating a copied policy depends on. */
export interface Costly {
  /** A request evaluates at most one expression of each step. */
  steps: readonly (readonly Node[])[]
  /** The parts of a request whose size matters. */
  reads: readonly Read[]
}

/**
 * The CEL cost that the copied policies may use. An expression's limit is 1,000,000, of which the
 * authorizer check takes 350,000. The rest is for the tests of the owner and of an update.
 */
const POLICIES_COST = 600_000

/** An object with more items goes to the functions, so that the condition takes milliseconds. */
export const MAX_ITEMS = 2000

/** The most items that an object may have for these policies to stay within the cost limit. */
export function findMaxItems(policies: readonly Costly[]): number {
  const perItem = estimateCountingCost(listAllReads(policies))
  let [fitting, exceeding] = [0, MAX_ITEMS + 1]
  while (exceeding - fitting > 1) {
    const items = Math.floor((fitting + exceeding) / 2)
    if (fitsCost(policies, items, perItem)) fitting = items
    else exceeding = items
  }
  return fitting
}

export function fitsCost(
  policies: readonly Costly[],
  items: number,
  perItem = estimateCountingCost(listAllReads(policies)),
): boolean {
  const costs = policies
    .flatMap(({ steps }) => steps)
    .map((step) => Math.max(0, ...step.map((ast) => getCost(ast, items))))
  return costs.reduce((sum, cost) => sum + cost, items * perItem) <= POLICIES_COST
}

/** Packing asks for the cost of one expression many times. */
const costs = new WeakMap<Node, Map<number, number>>()

function getCost(ast: Node, items: number): number {
  const known = costs.get(ast) ?? new Map<number, number>()
  const cost = known.get(items) ?? estimateCost(ast, items)
  costs.set(ast, known.set(items, cost))
  return cost
}

/** CEL that is true if an owned object is small enough for these policies to be evaluated. */
export function formatFits(policies: readonly Costly[], items = findMaxItems(policies)): string {
  return limitItems(listAllReads(policies), items)
}

function listAllReads(policies: readonly Costly[]): Read[] {
  return policies.flatMap(({ reads }) => reads)
}
