import path from 'node:path'
import { FLUX_GROUP } from '#cli/common/gitops/kustomizations.ts'
import type { SourceFile } from '#cli/sources/gather.ts'
import type { ScanFile } from '#shared/tools/scan/input.ts'
import type { Unit } from './clusters.ts'
import { type FluxKustomization, listFluxKustomizations } from './flux.ts'
import { hasSubstituteFrom, type VariableSources } from './substitute-from.ts'
import { type FoundRoots, listFiles, type Root } from './tree.ts'

/** How deeply Flux Kustomizations may patch or fill in each other. Real repositories need five rounds. */
export const MAX_FLUX_ROUNDS = 16

interface Settings {
  /** The scanned files, without patches. */
  files: readonly SourceFile[]
  sources: VariableSources
  findRoots(flux: readonly FluxKustomization[], built: readonly ScanFile[]): FoundRoots
  /** Absent without `--render`. Gives undefined if the build fails. */
  build: ((root: Root) => Promise<string | undefined>) | undefined
}

/**
 * Builds the roots repeatedly until they no longer change. One Flux Kustomization can patch
 * another, or apply the ConfigMap with its variables, so Kustomizations must be read from the
 * rendered output.
 */
export async function settleRoots(
  settings: Settings,
): Promise<FoundRoots & { isSettled: boolean }> {
  const { files, sources, findRoots, build } = settings
  const written = files.flatMap((file) =>
    file.real ? { ...toUnit(file.real, file), folder: path.dirname(file.real) } : [],
  )
  const holders = new Set(written.filter(({ file }) => file.text.includes(FLUX_GROUP)).map(toKey))
  let found = findRoots(
    written.flatMap(({ flux }) => flux),
    [],
  )
  if (!build || holders.size === 0) return { ...found, isSettled: true }
  const built = new Map<string, Unit>()
  // The ConfigMaps and Secrets of `substituteFrom` may be in any root, so they are read only after
  // the roots have settled without them.
  let withoutSources: FoundRoots | undefined
  for (let round = 0; round < MAX_FLUX_ROUNDS; round++) {
    const roots = found.roots.filter(
      ({ parts }) =>
        withoutSources || listFiles(parts, 'resource').some((real) => holders.has(real)),
    )
    const used = new Set<string>()
    const rendered = await Promise.all(
      roots.map(async (root) => {
        const text = await build(root)
        // If the build failed, its ConfigMaps are not used as written, because it might have
        // changed them.
        for (const real of listFiles(root.parts))
          if (text !== undefined || !holders.has(real)) used.add(real)
        if (text === undefined) return []
        const unit = built.get(root.key) ?? toUnit(root.key, { name: root.from.name, text })
        built.set(root.key, unit)
        return [unit]
      }),
    )
    const units = [...written.filter(({ key }) => !used.has(key)), ...rendered.flat()]
    const flux = units.flatMap((unit) => unit.flux)
    const next = findRoots(
      withoutSources ? sources.resolve(units, listTargets(found)) : flux,
      rendered.flat().map(({ file }) => file),
    )
    const isSame = describe(next, withoutSources) === describe(found, withoutSources)
    if (isSame && (withoutSources || !flux.some(hasSubstituteFrom)))
      return { ...next, isSettled: true }
    if (isSame) withoutSources = next
    found = next
  }
  // Sources that keep changing each other leave their variables unknown.
  return { ...(withoutSources ?? found), isSettled: withoutSources !== undefined }
}

/**
 * Maps each root to what it applies. A root whose variables have just changed has a new key, so it
 * inherits the targets of the same build until it is read again.
 */
function listTargets({ roots, targets }: FoundRoots): Map<string, string[]> {
  const all = new Map(targets)
  for (const { key, buildKey, flux } of roots) {
    if (!flux || all.has(key)) continue
    const earlier = [...targets].filter(([holder]) => holder.startsWith(buildKey))
    all.set(
      key,
      earlier.flatMap(([, keys]) => keys),
    )
  }
  return all
}

function toUnit(key: string, file: ScanFile): Unit {
  return { key, file, flux: listFluxKustomizations(file).map((each) => ({ ...each, holder: key })) }
}

function toKey({ key }: Unit | Root): string {
  return key
}

/**
 * Returns a text that is equal for two rounds with the same result. Which root applies which is
 * included only once variables are looked up, because nothing else depends on it.
 */
function describe({ roots, targets }: FoundRoots, withoutSources: FoundRoots | undefined): string {
  const edges = withoutSources ? [...targets].map((each) => JSON.stringify(each)) : []
  return JSON.stringify([...roots.map(toKey), ...edges].sort())
}
