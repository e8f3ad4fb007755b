import { withPlainWords } from '../../../cel/fault.ts'
import { fieldAt, getName, stringAt } from '../../../json/fields.ts'
import type { JsonObject, JsonValue } from '../../../json.ts'
import type { ScanManifest } from '../input.ts'
import type { FieldSteps, ScanFinding, ScannedObject } from '../report.ts'
import type { MessageMask } from './mask.ts'
import type { FollowedFinding } from './verdicts.ts'

/** The shape of an image reference. A URL with credentials does not have it. */
const IMAGE = /^\w[\w.:/-]*(@sha\d+:[\da-f]+)?$/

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
  mask: MessageMask,
): ScanFinding[] {
  const { object } = manifest
  return all.map(({ finding, via }) => {
    const { verdict, policy, binding, param, check, checkPlace, sameCauseAs } = finding
    const message = mask(finding.message)
    const plainMessage = mask(withPlainWords(finding.message, finding.fault))
    const fields = finding.fields.map(({ path, fix }) => {
      const value = getValue(object, path)
      const isAbsent = value === undefined || undefined
      return { path, fix, place: manifest.locate(path), isAbsent, image: asImage(path, value) }
    })
    const place = fields[0]?.place ?? manifest.locate([])
    const placed = {
      verdict,
      policy,
      binding,
      param,
      check,
      checkPlace,
      message,
      sameCauseAs,
      via,
      place,
      fields,
    }
    return plainMessage === message ? placed : { ...placed, plainMessage }
  })
}

/** Undefined if the object, as it was written, does not have this field. */
function getValue(object: JsonObject, path: FieldSteps): JsonValue | undefined {
  let value: JsonValue | undefined = object
  for (const step of path) {
    value = Array.isArray(value) ? value[Number(step)] : fieldAt(value, String(step))
  }
  return value
}

/** Only the `image` of a list item counts, because in a map such as `data` it may be anything. */
function asImage(path: FieldSteps, value: JsonValue | undefined): string | undefined {
  const at = path.length - (path.at(-1) === 'reference' ? 2 : 1)
  const isImage = path[at] === 'image' && typeof path[at - 1] === 'number'
  return isImage && typeof value === 'string' && IMAGE.test(value) ? value : undefined
}
