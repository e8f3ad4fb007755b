import { fieldAt, stringAt } from '../../../json/fields.ts'
import { isJsonObject, type JsonObject, type JsonValue } from '../../../json.ts'
import { DecodeError } from '../../../schema/types.ts'
import { splitFieldPath } from '../../apiserver/input/objects.ts'
import type { ScanManifest } from '../input.ts'
import type { UnplacedFinding } from '../ports.ts'
import type { FieldSteps } from '../report.ts'
import type { Apply } from './applies.ts'
import type { ScanRequest } from './server.ts'
import type { FollowedFinding } from './verdicts.ts'

/**
 * The manifest as a client without strict validation would get it stored. Whoever accepts an unknown
 * field means to run that object. Undefined if it has no such field, or cannot be decoded at all.
 */
export function withoutUnknownFields(
  { object }: ScanManifest,
  { written }: ScanRequest,
  { catalog }: Apply,
): JsonObject | undefined {
  const served = catalog.resourceOf(stringAt(object, 'apiVersion'), stringAt(object, 'kind'))
  try {
    const unknown = served?.kind.decode(written).unknownFields ?? []
    const rest = unknown.map((each) => splitFieldPath(each, written)).reduce(remove, object)
    return unknown.length > 0 && isJsonObject(rest) ? rest : undefined
  } catch (thrown) {
    if (thrown instanceof DecodeError) return undefined
    throw thrown
  }
}

function remove(value: JsonValue, [step, ...rest]: FieldSteps): JsonValue {
  if (Array.isArray(value))
    return value.map((each, at) => (at === step ? remove(each, rest) : each))
  const inner = fieldAt(value, String(step))
  if (!isJsonObject(value) || inner === undefined) return value
  const { [String(step)]: _, ...others } = value
  return rest.length === 0 ? others : { ...value, [String(step)]: remove(inner, rest) }
}

/** Puts the findings about the manifest as written first. The second request may have repeated some. */
export function withRefusals(
  findings: readonly FollowedFinding[],
  refusals: readonly UnplacedFinding[],
): FollowedFinding[] {
  const isRepeat = ({ finding, via }: FollowedFinding) =>
    via === undefined && refusals.some(({ message }) => message === finding.message)
  return [
    ...refusals.map((finding) => ({ finding, via: undefined })),
    ...findings.filter((each) => !isRepeat(each)),
  ]
}
