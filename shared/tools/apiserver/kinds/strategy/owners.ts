import { objectsAt, withMetadata } from '../../../../json/fields.ts'
import { canonicalJson, type JsonObject } from '../../../../json.ts'
import type { ChainContext } from '../../context.ts'

/** Drops repeated owner references with a warning, as the API server does before and after mutation. */
export function withDistinctOwners(
  object: JsonObject,
  state: 'sent' | 'mutated',
  context: ChainContext,
): JsonObject {
  const owners = objectsAt(object, 'metadata', 'ownerReferences')
  if (owners.length < 2) return object
  const distinct = new Map<string, JsonObject>()
  const repeated = []
  for (const owner of owners) {
    const key = canonicalJson(owner)
    if (distinct.has(key)) repeated.push(owner.uid)
    distinct.set(key, owner)
  }
  if (repeated.length === 0) return object
  const when = state === 'mutated' ? ' after mutating admission happens' : ''
  context.warn(
    `.metadata.ownerReferences contains duplicate entries${when}; API server dedups owner references in 1.20+, and may reject such requests as early as 1.24; please fix your requests; duplicate UID(s) observed: ${repeated.join(', ')}`,
  )
  return withMetadata(object, { ownerReferences: [...distinct.values()] })
}
