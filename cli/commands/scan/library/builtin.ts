import { findLibrary } from '#cli/common/library/libraries.ts'
import { renderLibrary, SCAN_SETTINGS } from '#cli/common/library/manifests.ts'
import { BUILTIN_PREFIX } from '#cli/common/library/source.ts'
import type { ScanFile } from '#shared/tools/scan/input.ts'

/** Renders built-in libraries. A control that two of them share is kept once, and so is its finding. */
export function readBuiltinLibraries(names: readonly string[]): ScanFile[] {
  const seen = new Set<string>()
  return names.map(findLibrary).map((library) => {
    const controls = library.controls.filter(({ id }) => !seen.has(id))
    for (const { id } of controls) seen.add(id)
    const text = renderLibrary({ ...library, controls }, SCAN_SETTINGS)
    return { name: BUILTIN_PREFIX + library.name, text }
  })
}
