import { compareQuantities, parseQuantity, Quantity } from '../../../../cel/library/quantity.ts'
import { fieldAt, objectsAt } from '../../../../json/fields.ts'
import type { JsonObject, JsonValue } from '../../../../json.ts'

export const CONTAINER_LISTS = ['initContainers', 'containers', 'ephemeralContainers']

/** Where a resource has the `metadata` and `spec` of a Pod. */
export const TEMPLATE_PATHS: Readonly<Record<string, readonly string[]>> = {
  pods: [],
  podtemplates: ['template'],
  replicationcontrollers: ['spec', 'template'],
  'daemonsets.apps': ['spec', 'template'],
  'deployments.apps': ['spec', 'template'],
  'replicasets.apps': ['spec', 'template'],
  'statefulsets.apps': ['spec', 'template'],
  'jobs.batch': ['spec', 'template'],
  'cronjobs.batch': ['spec', 'jobTemplate', 'spec', 'template'],
}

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
