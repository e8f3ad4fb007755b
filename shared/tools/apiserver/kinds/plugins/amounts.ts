import {
  add,
  compareQuantities,
  parseQuantity,
  Quantity,
  roundedUp,
} from '../../../../cel/library/quantity.ts'
import { objectAt, objectsAt } from '../../../../json/fields.ts'
import type { JsonObject, JsonValue } from '../../../../json.ts'
import { quantityText } from '../../../../schema/go/quantity.ts'
import { internalError } from '../../status.ts'

/** A ResourceList: quantities in their canonical spelling, by resource name. */
export type Amounts = ReadonlyMap<string, string>

export function amountsAt(holder: JsonValue | undefined, ...path: string[]): Amounts {
  return new Map(
    Object.entries(objectAt(holder, ...path)).map(([name, amount]) => [name, String(amount)]),
  )
}

export function compareAmounts(a: string, b: string): number {
  return compareQuantities(parseManifest(a), parseManifest(b))
}

export function isPositive(amount: string): boolean {
  return parseManifest(amount).value > 0n
}

/** Rounded up. */
export function thousandths(amount: string): number {
  const exact = parseManifest(amount)
  const { value, scale } = roundedUp(exact.value, exact.scale, -3)
  return Number(`${value}e${scale + 3}`)
}

/** A sum has the notation of its first term that is not zero: `1Gi` and `1Mi` make `1025Mi`. */
export function plus(a: string, b: string): string {
  const first = parseManifest(a)
  const sum = first.value === 0n ? parseManifest(b) : add(first, parseManifest(b))
  if (!(sum instanceof Quantity))
    throw internalError(`quantities ${a} and ${b} are too far apart to add`)
  const text = quantityText(sum, first.value === 0n ? b : a)
  // Past the last suffix, only an exponent keeps the value.
  return compareQuantities(parseManifest(text), sum) === 0 ? text : quantityText(sum, '1e0')
}

export function minus(a: string, b: string): string {
  return plus(a, b.startsWith('-') ? b.slice(1) : b.replace(/^\+?/, '-'))
}

/** `count` is a whole number. */
export function times(amount: string, count: number): string {
  if (count < 0) return minus('0', times(amount, -count))
  if (count <= 1) return count === 0 ? '0' : amount
  const half = times(amount, Math.floor(count / 2))
  const even = plus(half, half)
  return count % 2 === 0 ? even : plus(even, amount)
}

export function totalAmounts(lists: readonly Amounts[]): Amounts {
  return combined(lists, plus)
}

export function largestAmounts(lists: readonly Amounts[]): Amounts {
  return combined(lists, (a, b) => (compareAmounts(b, a) > 0 ? b : a))
}

function combined(lists: readonly Amounts[], combine: (a: string, b: string) => string): Amounts {
  const result = new Map<string, string>()
  for (const list of lists) {
    for (const [name, amount] of list) {
      const before = result.get(name)
      result.set(name, before === undefined ? amount : combine(before, amount))
    }
  }
  return result
}

function parseManifest(amount: string): Quantity {
  const quantity = parseQuantity(amount)
  if (quantity instanceof Quantity) return quantity
  throw internalError(quantity.message)
}

/**
 * What a Pod needs at its peak, without overhead. An init container runs beside only the sidecars
 * that started before it, and the Pod's own `resources` take the place of its containers'.
 */
export function podAmounts(pod: JsonObject, side: 'requests' | 'limits'): Amounts {
  const of = (container: JsonObject) => amountsAt(container, 'resources', side)
  const isSidecar = (container: JsonObject) => container.restartPolicy === 'Always'
  const initContainers = objectsAt(pod, 'spec', 'initContainers')
  const sidecars = new Map<string, string>()
  const starts: Amounts[] = []
  for (const container of initContainers) {
    for (const [name, amount] of of(container)) {
      const beside = sidecars.get(name)
      // A sum of quantities takes its notation from its terms, so their order matters.
      const terms = isSidecar(container) ? [beside, amount] : [amount, beside]
      const together = terms.filter((each) => each !== undefined).reduce(plus)
      if (isSidecar(container)) sidecars.set(name, together)
      starts.push(new Map([[name, together]]))
    }
  }
  const lasting = [...objectsAt(pod, 'spec', 'containers'), ...initContainers.filter(isSidecar)]
  const running = totalAmounts(lasting.map(of))
  return new Map([
    ...largestAmounts([running, ...starts]),
    ...amountsAt(pod, 'spec', 'resources', side),
  ])
}
