import type { CallNode } from '../../cel/ast.ts'
import { BINARY } from '../../cel/run/call.ts'
import { any, type Implementation, type Library, overload } from '../../cel/run/implementation.ts'
import { walk } from '../../cel/tree.ts'
import type { CelResult, CelValue } from '../../cel/values.ts'
import { findTimeUses, type Sign } from '../../policy/analysis/time.ts'
import {
  everyExpression,
  loadRuntime,
  type PreparedPolicy,
  preparePolicy,
} from '../../policy/prepare.ts'
import { type CompiledPolicy, policyKey } from '../../policy/types.ts'
import type { InstanceState } from '../instance.ts'

export type Operate = (a: CelValue, b: CelValue) => CelResult

/** An addition, subtraction or comparison of a policy that compares with the time. */
export interface TimeOperator {
  policy: string
  /** As CEL names it: `_+_`, `_<_`. */
  name: string
  /** How each operand moves with the time. Both are 0 for a sum of a date and a duration. */
  signs: readonly [Sign, Sign]
  operate: Operate
}

/** A policy's copy, in which each of `operators` is a call of the function with its key. */
interface Rewritten {
  copy: CompiledPolicy
  operators: ReadonlyMap<string, TimeOperator>
}

const known = new WeakMap<CompiledPolicy, Rewritten | undefined>()

/** True if the policy's verdict compares with the time, and does nothing else with it. */
export function comparesTime(policy: CompiledPolicy): boolean {
  return getRewritten(policy) !== undefined
}

/** Gives the policy that is evaluated in the place of another. */
export type Replan = (prepared: PreparedPolicy) => Promise<PreparedPolicy>

/**
 * Makes policies call what `replace` gives in the place of each operator that gets the time or adds
 * to a date. `functions` replace those of the library in these policies.
 */
export function replaceTimeOperators(
  replace: (operator: TimeOperator) => Operate,
  functions: Library = {},
): Replan {
  return async (prepared) => {
    const { policy } = prepared
    const rewritten = getRewritten(policy)
    if (rewritten === undefined) return prepared
    const runtime = await loadRuntime(policy)
    const library: Record<string, Implementation> = { ...runtime.library, ...functions }
    for (const [fn, operator] of rewritten.operators)
      library[fn] = overload(fn, [any, any], replace(operator))
    return { ...prepared, ...preparePolicy(rewritten.copy, { ...runtime, library }), policy }
  }
}

/** Returns an instance that evaluates what `replan` makes of each policy. */
export function replanSelected(instance: InstanceState, replan: Replan): InstanceState {
  return {
    ...instance,
    select: async (...question) => Promise.all((await instance.select(...question)).map(replan)),
  }
}

function getRewritten(policy: CompiledPolicy): Rewritten | undefined {
  if (!known.has(policy)) known.set(policy, rewrite(policy))
  return known.get(policy)
}

function rewrite(policy: CompiledPolicy): Rewritten | undefined {
  const uses = findTimeUses(policy)
  if (!uses?.size) return undefined
  const operators = new Map<string, TimeOperator>()
  const replaced = new Map<unknown, CallNode>()
  for (const { ast } of everyExpression(policy))
    walk(ast, (node) => {
      if (node.k !== 'call' || replaced.has(node) || !(uses.has(node) || addsToDate(node))) return
      const operate = BINARY[node.fn]
      if (operate === undefined) throw new TypeError(`${node.fn} is no operator`)
      const [a, b] = uses.get(node) ?? []
      const signs = [a?.sign ?? 0, b?.sign ?? 0] as const
      const fn = `@time${replaced.size}`
      operators.set(fn, { policy: policyKey(policy), name: node.fn, signs, operate })
      replaced.set(node, { ...node, fn, overloads: [fn] })
    })
  const copy = JSON.parse(JSON.stringify(policy, (_, value) => replaced.get(value) ?? value))
  return { copy, operators }
}

const DATE_SUMS = [
  'add_timestamp_duration',
  'add_duration_timestamp',
  'subtract_timestamp_duration',
]

/** A sum of two values of unknown type is left alone, since it may as well join lists. */
function addsToDate({ overloads = [] }: CallNode): boolean {
  return overloads.some((each) => DATE_SUMS.includes(each)) && !overloads.includes('add_list')
}
