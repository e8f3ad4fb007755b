import { POD_KINDS } from '../../../../admission/workloads.ts'
import { compareQuantities, parseQuantity, Quantity } from '../../../../cel/library/quantity.ts'
import { fieldAt, objectsAt } from '../../../../json/fields.ts'
import type { JsonObject, JsonValue } from '../../../../json.ts'

/** Where a resource has the `metadata` and `spec` of a Pod. */
export const TEMPLATE_BY_RESOURCE: Readonly<Record<string, readonly string[]>> = Object.fromEntries(
  POD_KINDS.map(({ group, resource, template }) => [
    group ? `${resource}.${group}` : resource,
    template,
  ]),
)

const ZERO = new Quantity(0n, 0, true)

/** A decoded quantity; a missing one is zero. */
export function parseAmount(value: JsonValue | undefined): Quantity {
  const amount = typeof value === 'string' ? parseQuantity(value) : undefined
  return amount instanceof Quantity ? amount : ZERO
}

export function compareAmounts(a: JsonValue | undefined, b: JsonValue | undefined): number {
  return a === b ? 0 : compareQuantities(parseAmount(a), parseAmount(b))
}

/** Pod-level resources take precedence over those of the containers. */
export function getQosClass(spec: JsonObject): string {
  const containers = [...objectsAt(spec, 'containers'), ...objectsAt(spec, 'initContainers')]
  const pairs = (spec.resources ? [spec] : containers).flatMap(({ resources }) =>
    ['cpu', 'memory'].map((name) => ({
      request: parseAmount(fieldAt(resources, 'requests', name)),
      limit: parseAmount(fieldAt(resources, 'limits', name)),
    })),
  )
  if (pairs.every(({ request, limit }) => request.value <= 0n && limit.value <= 0n))
    return 'BestEffort'
  const isFixed = pairs.every(({ request, limit }) => limit.value > 0n && limit.equals(request))
  return isFixed ? 'Guaranteed' : 'Burstable'
}
