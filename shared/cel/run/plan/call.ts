import type { CallNode } from '../../ast.ts'
import type { CallCost } from '../cost/standard.ts'
import type { Step } from '../frame.ts'
import type { Implementation, Library } from '../implementation.ts'
import { boundStep, dispatchStep, singletonStep } from '../library-call.ts'
import { PlanError } from './node.ts'

const FUNCTIONS = new WeakMap<Library, ReadonlyMap<string, readonly Implementation[]>>()

/** A library's implementations indexed by function name, cached for each library. */
function indexFunctions(library: Library): ReadonlyMap<string, readonly Implementation[]> {
  const known = FUNCTIONS.get(library)
  if (known !== undefined) return known
  const made = new Map<string, Implementation[]>()
  for (const impl of Object.values(library)) {
    const named = made.get(impl.fn)
    if (named === undefined) made.set(impl.fn, [impl])
    else named.push(impl)
  }
  FUNCTIONS.set(library, made)
  return made
}

/** The overload id of a call the checker resolved to one overload. */
export function resolvedOverload(node: CallNode): string | undefined {
  return node.overloads?.length === 1 ? node.overloads[0] : undefined
}

/**
 * The implementations a call may dispatch to: the resolved overload, or all of the same name and
 * arity.
 */
export function findCandidates(
  node: CallNode,
  arity: number,
  library: Library,
): readonly Implementation[] {
  const overload = resolvedOverload(node)
  if (overload !== undefined && Object.hasOwn(library, overload)) {
    const impl = library[overload]
    if (impl !== undefined) return [impl]
  }
  const named = indexFunctions(library).get(node.fn) ?? []
  return named.filter(({ args }) => args === undefined || args.length === arity)
}

/**
 * The step of a library call, bound the way cel-go binds the function. A call without an
 * implementation throws a PlanError if it was checked, and fails at run time if it was not.
 */
export function libraryCallStep(
  node: CallNode,
  candidates: readonly Implementation[],
  steps: readonly Step[],
  cost: CallCost,
): Step {
  const { fn } = node
  const [impl] = candidates
  if (impl === undefined && node.overloads !== undefined) {
    throw new PlanError(`no such overload: ${fn}`)
  }
  const short = steps.length <= 2 && impl !== undefined && impl.variadic === undefined
  if (short && candidates.length === 1) return boundStep(impl, steps, cost)
  if (short && impl.singleton === true) return singletonStep(fn, candidates, steps, cost)
  return dispatchStep(fn, candidates, steps, cost)
}
