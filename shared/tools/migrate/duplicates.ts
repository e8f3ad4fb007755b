import { textAt } from '#shared/json/fields.ts'
import { migratableKind } from '#shared/policy/document/foreign.ts'
import { groupsOf } from '#shared/tools/grouped.ts'
import type { Origin } from './notes.ts'

/**
 * Adds a note to each policy that occurs twice in the input, for example in a chart's sources and
 * in its rendered output.
 */
export function reportDuplicates(origins: readonly Origin[]): Origin[] {
  const policies = origins.filter(({ object }) => migratableKind(object.value))
  const identify = ({ object: { value } }: Origin) =>
    [value.kind, textAt(value, 'metadata', 'namespace'), textAt(value, 'metadata', 'name')].join()
  return groupsOf(policies, identify).flatMap(([first, ...others]) =>
    others.map((other) => {
      const { file, line } = first.place
      const at = other.fork().at('metadata', 'name')
      at.report(
        'note',
        `${file}:${line} has a policy of the same name, and a cluster has only one: both are migrated, so leave out the one that you do not use`,
      )
      return at
    }),
  )
}
