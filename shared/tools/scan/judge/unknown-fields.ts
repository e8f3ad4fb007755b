import { stringAt } from '../../../json/fields.ts'
import { isJsonObject, type JsonObject, type JsonValue } from '../../../json.ts'
import { DecodeError } from '../../../schema/types.ts'
import type { ScanManifest } from '../input.ts'
import type { UnplacedFinding } from '../ports.ts'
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
    const rest = unknown.reduce<JsonValue>((value, path) => remove(value, `.${path}`), object)
    return unknown.length > 0 && isJsonObject(rest) ? rest : undefined
  } catch (thrown) {
    if (thrown instanceof DecodeError) return undefined
    throw thrown
  }
}

/** The decoder's paths do not escape the dots of a key, so a key that is the whole rest comes first. */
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
