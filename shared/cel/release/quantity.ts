import {
  add,
  asFloat,
  type Digits,
  NANO,
  Quantity,
  quantitiesWith,
  roundedUp,
} from '../library/quantity.ts'
import { instance, type Library, overload } from '../run/implementation.ts'
import { type CelResult, double, INT_MAX, INT_MIN } from '../values.ts'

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

/** Quantities from Kubernetes 1.38 on: every int64 is an integer, huge exponents saturate, and digits past the precision round away from zero. */
export const boundedQuantities: Library = {
  ...quantitiesWith({ decimal, sum }),
  quantity_get_float: overload('asApproximateFloat', [instance(Quantity)], (quantity) =>
    quantity.value === 0n ? double(0) : asFloat(quantity),
  ),
}
