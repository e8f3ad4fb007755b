import type { ChainContext, RequestAttributes } from '../../context.ts'
import type { FieldError } from '../../status.ts'
import { ObjectField } from './field.ts'
import { checkMetadata } from './metadata.ts'

/** What the API server finds wrong with the prepared object of a CREATE or UPDATE, in its order. */
export function validateObject(request: RequestAttributes, _context: ChainContext): FieldError[] {
  // Reviews, evictions and the like are never stored, and need no name.
  if (!request.resource.verbs.includes('get')) return []
  const object = new ObjectField(request.object)
  const old = new ObjectField(request.oldObject)
  checkMetadata(object.at('metadata'), old.at('metadata'), request.resource)
  return object.errors
}
