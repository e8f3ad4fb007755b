import type { Node } from '../ast.ts'
import { formatsWith } from '../library/format.ts'
import { range } from '../library/lists.ts'
import {
  add,
  asFloat,
  type Digits,
  NANO,
  Quantity,
  quantitiesWith,
  roundedUp,
} from '../library/quantity.ts'
import { isAlternative } from '../run/call.ts'
import { LIST_RESULT } from '../run/cost/extensions.ts'
import { kubernetesCosts } from '../run/cost/kubernetes.ts'
import { type CallCost, type Costs, scaled, size, TRAVERSAL } from '../run/cost/standard.ts'
import type { Step } from '../run/frame.ts'
import { instance, int, type Library, overload } from '../run/implementation.ts'
import { type PlanNode, toStep } from '../run/plan/node.ts'
import { Planner, type PlanOptions, type PlanResult, planWith } from '../run/plan/planner.ts'
import type { CheckedExpression } from '../types.ts'
import {
  CelError,
  type CelResult,
  double,
  getSize,
  INT_MAX,
  INT_MIN,
  isInt,
  Optional,
} from '../values.ts'
import { ShortCircuitPlanner } from './short-circuit.ts'

/**
 * Plans with the semantics up to Kubernetes 1.36: `or` and `orValue` pass on a value that is not an
 * optional, so `object.spec.replicas.orValue(1)` works as long as the field is set.
 */
class LenientPlanner extends Planner {
  override plan(node: Node): PlanNode {
    if (node.k !== 'call' || !isAlternative(node.fn)) return super.plan(node)
    const {
      fn,
      target,
      args: [fallback],
    } = node
    if (target === undefined || fallback === undefined) return super.plan(node)
    const left = toStep(this.plan(target), this.presenceCost)
    const right = toStep(this.plan(fallback), this.presenceCost)
    const step: Step = (frame) => {
      const value = left(frame)
      if (!(value instanceof Optional)) return value
      if (value.value === undefined) return right(frame)
      return fn === 'orValue' ? value.value : value
    }
    return { kind: 'step', step }
  }
}

const byAffix: CallCost = (args) => scaled(size(args, 1), TRAVERSAL)

const byLength: CallCost = (_args, result) =>
  LIST_RESULT + (result instanceof CelError ? 0 : getSize(result))

const byDepth: CallCost = (args) => {
  const depth = args[1] ?? null
  const levels = !(depth instanceof CelError) && isInt(depth) ? Math.max(0, Number(depth)) : 1
  return LIST_RESULT + levels * size(args, 0)
}

/** An optional has the size 1, whatever it holds. */
const equalityOfFlatOptionals: Costs['equality'] = (fn) => {
  const cost = kubernetesCosts.equality(fn)
  const flat = (value: CelResult) => (value instanceof Optional ? null : value)
  return (a, b) => cost(flat(a), flat(b))
}

/** What the API server of a minor version charges. */
function getCosts(minor: number): Costs {
  const own = new Map<string | undefined, CallCost>(
    Object.entries({
      ...(minor >= 37 && { starts_with_string: byAffix, ends_with_string: byAffix }),
      ...(minor >= 38 && {
        list_slice: byLength,
        lists_range: byLength,
        list_reverse: byLength,
        list_flatten_int: byDepth,
      }),
    }),
  )
  return {
    equality: minor >= 38 ? equalityOfFlatOptionals : kubernetesCosts.equality,
    call: (fn, overload) => own.get(overload) ?? kubernetesCosts.call(fn, overload),
  }
}

/** Decimal digits of the largest int64. */
const INT_DIGITS = 19
/** Significant digits that are read, and how far the exponents of a sum may be apart. */
const PRECISION = 29
const MAX_SCALE = 2 ** 31 - 1

function decimal(sign: bigint, { whole, fraction }: Digits, exponent: bigint): Quantity {
  const magnitude = BigInt(whole + fraction)
  const value = sign * magnitude
  // Only the exponent of zero still wraps around.
  const power = Number(value === 0n ? BigInt.asIntN(32, exponent) : exponent)
  const scale = Math.max(-MAX_SCALE, Math.min(MAX_SCALE, power - fraction.length))
  const fits = whole.length + fraction.length <= INT_DIGITS && value >= INT_MIN && value <= INT_MAX
  if (fits && scale >= NANO) return new Quantity(value, scale, true)
  return roundedUp(value, scale, Math.max(NANO, scale + String(magnitude).length - PRECISION))
}

function sum(a: Quantity, b: Quantity): CelResult {
  if (a.value === 0n || b.value === 0n) return add(a, b)
  const least = Math.max(a.scale, b.scale) - PRECISION
  const near = (each: Quantity) =>
    each.scale < least ? roundedUp(each.value, each.scale, least) : each
  return add(near(a), near(b))
}

/**
 * Quantities from Kubernetes 1.38 on: every int64 is an integer, huge exponents saturate, and
 * digits past the precision round away from zero.
 */
const boundedQuantities: Library = {
  ...quantitiesWith({ decimal, sum }),
  quantity_get_float: overload('asApproximateFloat', [instance(Quantity)], (quantity) =>
    quantity.value === 0n ? double(0) : asFloat(quantity),
  ),
}

const nonNegativeRange = overload('lists.range', [int], (count) =>
  count < 0 ? new CelError(`lists.range: size must be non-negative, got ${count}`) : range(count),
)

/**
 * Adapts a library to a Kubernetes minor version, replacing or removing the functions that differ.
 */
function adaptLibrary(minor: number, library: Library): Library {
  const { int64_to_duration: _, ...common } = library
  // golang.org/x/text 0.23, which came with 1.33, dropped the spaces around the times sign.
  const kept = minor < 33 ? common : { ...common, ...formatsWith('×') }
  if (minor < 37) return kept
  return {
    ...kept,
    lists_range: nonNegativeRange,
    ...(minor >= 38 && boundedQuantities),
  }
}

/** A `plan` function with the semantics and costs of one Kubernetes minor version. */
export function createReleasePlanner(
  minor: number,
  options: Omit<PlanOptions, 'profile'>,
  PlannerClass = choosePlanner(minor),
): (checked: CheckedExpression) => PlanResult {
  const own = {
    ...options,
    profile: 'kubernetes' as const,
    implementations: adaptLibrary(minor, options.implementations),
    costs: getCosts(minor),
  }
  return (checked) => planWith(checked, own, PlannerClass)
}

function choosePlanner(minor: number): typeof Planner {
  if (minor >= 38) return ShortCircuitPlanner
  return minor === 37 ? Planner : LenientPlanner
}
