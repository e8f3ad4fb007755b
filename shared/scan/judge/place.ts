import { getName, stringAt } from '../../apiserver/fields.ts'
import type { JsonObject } from '../../json.ts'
import type { ScanManifest } from '../input.ts'
import type { ScanFinding, ScannedObject } from '../report.ts'
import { isAbsent } from './absent.ts'
import { createSecretMask } from './secret.ts'
import type { FollowedFinding } from './verdicts.ts'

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
