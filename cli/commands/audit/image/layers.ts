import { replaceDigest } from '#shared/image/pin.ts'
import type { Platform } from './contents.ts'
import type { ImageConfig, Lookup } from './lookup.ts'

/** The layer without files, which builders write for steps such as `WORKDIR`. */
const EMPTY_LAYER = 'sha256:5f70bf18a086007016e948b04aed3b82103a36bea41755b6cddfaf10ace3c6ef'

/** An image that has all layers of a sought one. */
export interface LayerMatch extends Platform {
  /** The digest of the sought image. */
  of: string
  /** It has no other layer, and the same entrypoint, command, environment and user. */
  isCopy: boolean
}

export interface ComparedLayers {
  /** By the digest of the manifest. */
  matches: Map<string, LayerMatch>
  /** Why a config could not be read, by the digest of its manifest. */
  errors: Map<string, string>
}

/**
 * Finds the images among `others` that have all layers of a sought one. It goes by their configs,
 * because a layer that is compressed again has another digest in the manifest.
 */
export async function compareLayers(
  sought: readonly Platform[],
  others: readonly Platform[],
  lookup: Lookup,
): Promise<ComparedLayers> {
  const compared: ComparedLayers = { matches: new Map(), errors: new Map() }
  if (others.length === 0) return compared
  async function readAll(platforms: readonly Platform[]) {
    const read = platforms.map(async (platform) => {
      const { image, digest, config } = platform
      const { found, error } = await lookup.readConfig(replaceDigest(image, digest), config)
      if (found) return { platform, ...found }
      compared.errors.set(digest, error)
      return []
    })
    return (await Promise.all(read)).flat()
  }
  // Every image has all layers of one without files.
  const originals = (await readAll(sought)).filter((each) => listFilled(each).length > 0)
  const fewest = Math.min(...originals.map((each) => listFilled(each).length))
  for (const other of await readAll(others.filter(({ layerCount }) => layerCount >= fewest))) {
    const layers = new Set(other.layers)
    const held = originals.filter((each) => listFilled(each).every((layer) => layers.has(layer)))
    const same = held.find((each) => isCopy(other, each))
    const of = (same ?? held[0])?.platform.digest
    if (of === undefined) continue
    compared.matches.set(other.platform.digest, {
      ...other.platform,
      of,
      isCopy: same !== undefined,
    })
  }
  return compared
}

function listFilled({ layers }: ImageConfig): string[] {
  return [...new Set(layers)].filter((layer) => layer !== EMPTY_LAYER)
}

function isCopy(one: ImageConfig, other: ImageConfig): boolean {
  return one.process === other.process && one.layers.join() === other.layers.join()
}
