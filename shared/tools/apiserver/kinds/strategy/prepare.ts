import type { JsonObject } from '../../../../json.ts'
import type { ServedKind } from '../../catalog.ts'
import type { ChainContext, RequestAttributes } from '../../context.ts'
import { resourceText } from '../../status.ts'
import { PREPARATIONS } from './by-kind.ts'
import { copyFields, type Preparation } from './edit.ts'
import { dropDisabledFields } from './gates.ts'
import { withGeneration } from './generation.ts'
import { withDistinctOwners } from './owners.ts'
import { SUBRESOURCE_PREPARATIONS } from './subresources.ts'

/**
 * The object of a CREATE or UPDATE as its registry prepares it between mutating and validating
 * admission. The metadata that all kinds share, such as the name and the uid, is already in place.
 */
export function prepareObject(request: RequestAttributes, context: ChainContext): JsonObject {
  const { gvr, subresource } = request.resource
  const ofKind = PREPARATIONS[resourceText(gvr)]?.[request.oldObject ? 'update' : 'create']
  const steps = subresource
    ? [SUBRESOURCE_PREPARATIONS[subresource]]
    : [resetStatus, dropDisabledFields, ofKind, withGeneration]
  return steps.reduce(
    (object, step) => step?.(object, request, context) ?? object,
    withDistinctOwners(request.object ?? {}, 'mutated', context),
  )
}

/** Where there is a status subresource, nothing else writes the status. */
const resetStatus: Preparation = (object, { resource, oldObject }, { cluster }) => {
  if (!cluster.catalog.resource(resource.gvr, 'status')) return object
  // A kubelet registers its Node with a status.
  if (oldObject === null && resourceText(resource.gvr) === 'nodes') return object
  return copyFields(oldObject ?? getZeroValue(resource.kind), object, 'status')
}

const zeroValues = new WeakMap<ServedKind, JsonObject>()

function getZeroValue(kind: ServedKind): JsonObject {
  const zero = zeroValues.get(kind) ?? (kind.custom ? {} : kind.decode({}).object)
  zeroValues.set(kind, zero)
  return zero
}
