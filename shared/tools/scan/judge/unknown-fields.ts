import { stringAt } from '../../../json/fields.ts'
import { isJsonObject, type JsonObject, type JsonValue } from '../../../json.ts'
import { DecodeError } from '../../../schema/types.ts'
import type { ScanManifest } from '../input.ts'
import type { UnplacedFinding } from '../ports.ts'
import type { Apply } from './applies.ts'
import type { ScanRequest } from './server.ts'
import type { FollowedFinding } from './verdicts.ts'

/**
 * Returns the manifest without its unknown fields, as it is stored without strict validation. That
 * is the object which runs if the user accepts the finding about an unknown field. Returns
 * undefined if there is no such field, or if the manifest cannot be decoded.
 */
export function withoutUnknownFields(
  { object }: ScanManifest,
  { written }: ScanRequest,
  { catalog }: Apply,
): JsonObject | undefined {
  const served = catalog.resourceOf(stringAt(object, 'apiVersion'), stringAt(object, 'kind'))
  try {
    const unknown = served?.kind.decode(written).unknownFields ?? []
    const rest = unknown.reduce<JsonValue>((value, path) => remove(value, `.${path}`), object)
    return unknown.length > 0 && isJsonObject(rest) ? rest : undefined
  } catch (thrown) {
    if (thrown instanceof DecodeError) return undefined
    throw thrown
  }
}

/**
 * Removes the field at a path that the decoder reported. Such a path does not escape the dots in a
 * key, so the whole remaining path is first tried as a single key.
 */
function remove(value: JsonValue, path: string): JsonValue {
  const within = (inner: JsonValue, step: string) =>
    path.startsWith(step) ? remove(inner, path.slice(step.length)) : inner
  if (Array.isArray(value)) return value.map((each, at) => within(each, `[${at}]`))
  if (!isJsonObject(value) || !path.startsWith('.')) return value
  const entries = Object.entries(value)
  return Object.fromEntries(
    Object.hasOwn(value, path.slice(1))
      ? entries.filter(([key]) => `.${key}` !== path)
      : entries.map(([key, each]) => [key, within(each, `.${key}`)]),
  )
}

/**
 * Puts the findings about the manifest as written first. The request without the unknown fields may
 * have produced some of them again, and those duplicates are dropped.
 */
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
