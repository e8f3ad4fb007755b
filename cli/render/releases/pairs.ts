import { getName, stringAt } from '#shared/json/fields.ts'
import { grouped } from '#shared/tools/grouped.ts'
import type { ScanManifest } from '#shared/tools/scan/input.ts'

function getOrigin({ object, template, locate }: ScanManifest): string {
  return `${stringAt(object, 'kind')} ${template ?? locate([]).file}`
}

/** Finds a manifest again when its file is read once more. */
export function getManifestKey(manifest: ScanManifest): string {
  const { object } = manifest
  return `${getOrigin(manifest)} ${stringAt(object, 'metadata', 'namespace')}/${getName(object)}`
}

/**
 * Finds each object in another rendering of the same source: by its name, or else by its position
 * among those of its kind and template, if both renderings have equally many.
 */
export function pairManifests(
  own: readonly ScanManifest[],
  others: readonly ScanManifest[],
): [ScanManifest, ScanManifest | undefined][] {
  const byOrigin = grouped(others, getOrigin)
  return [...grouped(own, getOrigin)].flatMap(([origin, alike]) => {
    const twins = byOrigin.get(origin) ?? []
    const named = grouped(twins, ({ object }) => getName(object))
    return alike.map((each, at): [ScanManifest, ScanManifest | undefined] => {
      const [same, second] = named.get(getName(each.object)) ?? []
      if (same && !second) return [each, same]
      return [each, twins.length === alike.length ? twins[at] : undefined]
    })
  })
}
