import { LIST_RESULT } from '../run/cost/extensions.ts'
import { kubernetesCosts } from '../run/cost/kubernetes.ts'
import { type CallCost, type Costs, scaled, size, TRAVERSAL } from '../run/cost/standard.ts'
import { CelError, type CelResult, isInt, Optional, sizeOf } from '../values.ts'

const byAffix: CallCost = (args) => scaled(size(args, 1), TRAVERSAL)

const byLength: CallCost = (_args, result) =>
  LIST_RESULT + (result instanceof CelError ? 0 : sizeOf(result))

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
export function costsOf(minor: number): Costs {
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
