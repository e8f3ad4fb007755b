import path from 'node:path'
import { isWithin } from '#cli/files/paths.ts'
import type { ScanFile } from '#shared/tools/scan/input.ts'
import type { FluxKustomization } from './flux.ts'

/** What a kustomization builds, or a file that is applied as it is. */
export interface Unit {
  /** The key of the root, or the real path of the file. */
  key: string
  file: ScanFile
  /** The real folder of a file. */
  folder?: string
  flux: readonly FluxKustomization[]
}

/** What Flux applies to one cluster. */
export interface Cluster {
  /** Named after the top unit, from which Flux reaches the others. */
  name: string
  units: ReadonlySet<Unit>
}

/**
 * Finds the clusters by following the Flux Kustomizations from each unit that no other unit
 * applies. `targets` maps a unit's key to the keys of the units that its Kustomizations apply.
 */
export function findClusters(
  units: readonly Unit[],
  targets: ReadonlyMap<string, readonly string[]>,
): Cluster[] {
  const byKey = new Map(units.map((unit) => [unit.key, unit]))
  const applied = new Set([...targets.values()].flat())
  const loose = units.filter(({ key, folder }) => folder !== undefined && !applied.has(key))
  const all = units
    .filter(({ flux }) => flux.length > 0)
    .map((top) => {
      // `flux bootstrap` applies a whole folder, and its own Kustomization may not be committed.
      const home = applied.has(top.key) ? undefined : top.folder
      const reached = new Set([top, ...loose.filter(({ key }) => home && isWithin(key, home))])
      for (const { key } of reached)
        for (const unit of (targets.get(key) ?? []).flatMap((each) => byKey.get(each) ?? []))
          reached.add(unit)
      const { name } = top.file
      return { top, name: top.folder ? path.posix.dirname(name) : name, units: reached }
    })
  const clusters: Cluster[] = []
  for (const each of all.sort((a, b) => b.units.size - a.units.size))
    if (!clusters.some(({ units }) => units.has(each.top))) clusters.push(each)
  return clusters
}
