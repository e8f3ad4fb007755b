import {
  type CompiledConditions,
  compileConditions,
} from '../../apiserver/expressions/conditions.ts'
import { getName, objectsAt, stringAt } from '../../apiserver/fields.ts'
import type { InputError, InputObject } from '../../apiserver/source.ts'
import { type ExceptionSpec, exceptionDocument } from '../../policy/document/exception.ts'
import { kindOf } from '../../policy/document/kinds.ts'
import { Diagnostics, formatPath } from '../../policy/document/shape.ts'
import type { GrantTerms } from './grant.ts'

export const EXCEPTED_KIND = 'ValidatingAdmissionPolicy'

/** A PolicyException, as far as it is about ValidatingAdmissionPolicies. */
export interface ScanException extends GrantTerms {
  conditions: CompiledConditions
  readsUser: boolean
}

/** Undefined if it names no ValidatingAdmissionPolicy, or after adding to `errors`. */
export function readException(
  { object, locate }: InputObject,
  minor: number,
  errors: InputError[],
): ScanException | undefined {
  const refs = objectsAt(object, 'spec', 'policyRefs').filter(({ kind }) => kind === EXCEPTED_KIND)
  if (refs.length === 0) return undefined
  const title = `PolicyException ${getName(object)}`
  const report = (path: string, why: string, offset?: number) =>
    errors.push({ message: `${title}: ${path}: ${why}`, place: locate?.(path, offset) })

  const found = new Diagnostics()
  kindOf(object, [], false, { errors: found, notes: found })
  const spec = exceptionDocument('default')(object, [], found)?.spec
  if (spec !== undefined) checkTerms(spec, found)
  for (const { path, message } of found.found) report(formatPath(path), message)
  if (spec?.expiresAt === undefined || found.count > 0) return undefined

  const conditions = compileConditions(spec.matchConditions, {
    minor,
    path: 'spec.matchConditions',
  })
  for (const { path, type, detail, offset } of conditions.errors)
    report(path, detail ?? type, offset)
  if (conditions.errors.length > 0) return undefined
  const until = stringAt(object, 'spec', 'expiresAt')
  return {
    title,
    names: refs.map((ref) => stringAt(ref, 'name')),
    expiresAt: spec.expiresAt,
    waiver: { by: 'exception', reason: getReason(spec), until, place: locate?.('kind') },
    conditions,
    readsUser: spec.matchConditions.some(({ expression }) =>
      /\b(userInfo|authorizer)\b/.test(expression),
    ),
  }
}

function getReason(spec: ExceptionSpec): string {
  return spec.properties?.reason?.trim() ?? ''
}

function checkTerms(spec: ExceptionSpec, errors: Diagnostics): void {
  const needs = `Required value: an exception to a ${EXCEPTED_KIND} needs`
  if (spec.expiresAt === undefined) errors.add(['spec', 'expiresAt'], `${needs} an end`)
  if (getReason(spec) === '') errors.add(['spec', 'properties', 'reason'], `${needs} a reason`)
  // These fields narrow an exception, so ignoring them would suppress more than was meant.
  const narrowing = {
    images: spec.images.length > 0,
    allowedValues: spec.allowedValues.length > 0,
    evaluationMode: spec.evaluationMode === 'JSON',
  }
  for (const [field, isSet] of Object.entries(narrowing)) {
    if (isSet)
      errors.add(
        ['spec', field],
        `Forbidden: only matchConditions can narrow an exception to a ${EXCEPTED_KIND}`,
      )
  }
}
