import { groupsOf } from '#shared/tools/grouped.ts'
import type { RenderSource } from '#shared/tools/scan/report.ts'
import type { Root } from './tree.ts'

interface NamedRoot {
  root: Root
  from: RenderSource
  /** The name without the cluster. Older baselines have it. */
  withoutCluster?: string
}

/** Flux can apply one folder in several ways. Each is an apply, and needs a name of its own. */
export function withSources(roots: readonly Root[]): NamedRoot[] {
  return groupsOf(roots, ({ from }) => from.name).flatMap((alike) => {
    const builds = groupsOf(alike, ({ buildKey }) => buildKey)
    const numberFlux = createNumbering()
    return builds.flatMap((variants): NamedRoot[] => {
      const [root] = variants
      const { from, flux } = root
      const name =
        builds.length > 1 && flux ? `${from.name} (Flux: ${numberFlux(flux.name)})` : from.name
      if (variants.length === 1) return [{ root, from: { ...from, name } }]
      const numberApply = createNumbering()
      return variants.map((each) => ({
        root: each,
        from: {
          ...from,
          name: numberApply(`${name} for ${each.flux?.name} of ${each.flux?.cluster}`),
        },
        withoutCluster: name,
      }))
    })
  })
}

/** Returns a function that adds a number to a name that it has seen before. */
function createNumbering(): (name: string) => string {
  const seen = new Map<string, number>()
  return (name) => {
    const count = (seen.get(name) ?? 0) + 1
    seen.set(name, count)
    return count > 1 ? `${name} ${count}` : name
  }
}
