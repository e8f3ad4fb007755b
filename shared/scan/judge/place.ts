import { fieldAt, getName, objectAt, stringAt } from '../../apiserver/fields.ts'
import { fromBase64, toBase64, utf8 } from '../../bytes.ts'
import type { JsonObject, JsonValue } from '../../json.ts'
import type { ScanManifest } from '../input.ts'
import type { FieldSteps, ScanFinding, ScannedObject } from '../report.ts'
import type { FollowedFinding } from './verdicts.ts'

/** Anything shorter turns up in a message by chance. */
const MIN_HIDDEN_CHARS = 6

/** Returns a manifest's name and location for the report. */
export function identify(
  manifest: ScanManifest,
  namespace: string,
): Pick<ScannedObject, 'apiVersion' | 'kind' | 'name' | 'namespace' | 'place'> {
  const { object } = manifest
  return {
    apiVersion: stringAt(object, 'apiVersion'),
    kind: stringAt(object, 'kind'),
    name: getName(object) || `${stringAt(object, 'metadata', 'generateName')}*`,
    namespace,
    place: manifest.locate([]),
  }
}

export function placeFindings(
  all: readonly FollowedFinding[],
  manifest: ScanManifest,
  stored: JsonObject | undefined,
): ScanFinding[] {
  const { object } = manifest
  const mask =
    object.kind === 'Secret' && all.length > 0 ? createSecretMask(object, stored) : undefined
  return all.map(({ finding, via }) => {
    const { verdict, policy, binding, param, check, checkPlace } = finding
    const message = mask ? mask(finding.message) : finding.message
    const fields = finding.fields.map(({ path, fix }) => ({
      path,
      fix,
      place: manifest.locate(path),
      isAbsent: isAbsent(object, path) || undefined,
    }))
    const place = fields[0]?.place ?? manifest.locate([])
    return { verdict, policy, binding, param, check, checkPlace, message, via, place, fields }
  })
}

/** True if the object, as it was written, does not have this field. */
function isAbsent(object: JsonObject, path: FieldSteps): boolean {
  let value: JsonValue | undefined = object
  for (const step of path) {
    value = Array.isArray(value) ? value[Number(step)] : fieldAt(value, String(step))
  }
  return value === undefined
}

/** Takes a Secret's values out of the messages about it: a `messageExpression` can quote them. */
function createSecretMask(
  ...versions: readonly (JsonObject | undefined)[]
): (message: string) => string {
  const textsAt = (field: string) =>
    versions
      .flatMap((each) => Object.values(objectAt(each, field)))
      .filter((each) => typeof each === 'string')
  // CEL sees base64 alone, in its canonical form.
  const encoded = [
    ...textsAt('data').flatMap((each) => fromBase64(each.replace(/\s/g, '')) ?? []),
    ...textsAt('stringData').map(utf8),
  ]
    .map(toBase64)
    .filter(({ length }) => length >= MIN_HIDDEN_CHARS)
    .sort((a, b) => b.length - a.length)
  return (message) => encoded.reduce((rest, value) => rest.replaceAll(value, '(hidden)'), message)
}
