import { LIBRARIES } from '#cli/common/library/libraries.ts'
import { listParams } from '#cli/common/library/manifests.ts'
import { markdownTable } from './pages.ts'

/** A table for each library, with the controls that no earlier one has, and a table of its params. */
export function libraryReference(): string {
  const sections = LIBRARIES.flatMap(({ name, controls }, at) => {
    const earlier = LIBRARIES.slice(0, at).flatMap((each) => each.controls)
    const rows = controls
      .filter((control) => !earlier.includes(control))
      .map((each) => [each.id, `\`${each.name}\``, each.severity, each.rule])
    const params = listParams(controls).map(({ key, description }) => [`\`${key}\``, description])
    return [
      `### ${name}`,
      markdownTable(['Control', 'Name', 'Severity', 'Rule'], rows),
      ...(params.length > 0 ? [markdownTable(['Param', 'Items'], params)] : []),
    ]
  })
  return sections.join('\n\n')
}
