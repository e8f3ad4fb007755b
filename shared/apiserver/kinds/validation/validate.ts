import type { ServedResource } from '../../catalog.ts'
import type { ChainContext, RequestAttributes } from '../../context.ts'
import { type FieldError, resourceText } from '../../status.ts'
import { KIND_CHECKS } from './by-kind.ts'
import { customCheck } from './custom/resource.ts'
import { type KindCheck, ObjectField } from './field.ts'
import { checkMetadata } from './metadata.ts'
import { warningsAbout } from './warnings.ts'

/**
 * What the API server finds wrong with the prepared object of a CREATE or UPDATE, in its order and
 * words. This is a subset of its rules: an object without errors may still break another one.
 */
export function validateObject(request: RequestAttributes, context: ChainContext): FieldError[] {
  const { resource } = request
  // Reviews, evictions and the like are never stored, and need no name.
  if (!resource.verbs.includes('get')) return []
  const object = new ObjectField(request.object)
  const old = new ObjectField(request.oldObject)
  checkMetadata(object.at('metadata'), old.at('metadata'), resource)
  checkOf(resource)?.(object, old, context, request.dryRun)
  if (object.errors.length === 0 && resource.subresource === '') {
    for (const warning of warningsAbout(object, old, resource)) context.warn(warning)
  }
  return object.errors
}

function checkOf(resource: ServedResource): KindCheck | undefined {
  const { gvr, subresource } = resource
  if (subresource === 'scale') return (scale) => scale.at('spec').at('replicas').nonNegative()
  if (resource.kind.custom) return customCheck(resource)
  const key = resourceText(gvr, subresource)
  // A ServiceAccount has no rules of its own, and `validateConfiguration` has those of this group.
  if (key === 'serviceaccounts' || gvr.group === 'admissionregistration.k8s.io') return undefined
  const what = `${resource.kind.gvk.kind}${subresource && `'s ${subresource}`}`
  const assumption = `the ${what} is valid: only its metadata and the types of its fields are checked`
  return KIND_CHECKS[key] ?? ((_object, _old, context) => context.assume(assumption))
}
