import { replaceDigest } from '#shared/image/pin.ts'
import type { Descriptor } from '#shared/registry/types.ts'
import type { Answer, Lookup } from './lookup.ts'

/** How many nested indexes are read for one image. Builders nest one or two at most. */
const MAX_INDEXES = 16

/** How many images of one index are read, each with a request. No real index has as many platforms. */
const MAX_PLATFORMS = 64

/** What a digest stands for. */
export interface Held {
  /** A name under which the registry has the digest. */
  image: string
  /** The digests that an index holds at any depth. An image holds none. */
  digests: readonly string[]
  /** The digests that are no index: the platforms of an index, or an image's own. */
  manifests: readonly string[]
}

/** An image that is no index. */
export interface Platform {
  /** A name under which the registry has it. */
  image: string
  /** The digest of its manifest. */
  digest: string
  config: Descriptor
  layerCount: number
}

export interface Configs {
  platforms: readonly Platform[]
  /** Why the config of a platform is not known. */
  error: string | undefined
}

/** Reads a digest under the first of these names that has it. */
export async function readHeld(
  digest: string,
  names: Iterable<string>,
  lookup: Lookup,
): Promise<Answer<Held>> {
  let first: Answer<Held> | undefined
  for (const name of names) {
    const answer = await readUnder(name, digest, lookup)
    if (answer.found) return answer
    first ??= answer
  }
  return first ?? { error: 'no repository is known to have it: name it as REPOSITORY@DIGEST' }
}

async function readUnder(image: string, digest: string, lookup: Lookup): Promise<Answer<Held>> {
  const indexes = new Set([digest])
  const held = new Set<string>()
  for (const each of indexes) {
    if (indexes.size > MAX_INDEXES) return { error: `it nests more than ${MAX_INDEXES} indexes` }
    const answer = await lookup.read(replaceDigest(image, each))
    if (answer.found === undefined) return answer
    for (const entry of answer.found.entries) {
      held.add(entry.digest)
      if (entry.isIndex) indexes.add(entry.digest)
    }
  }
  const digests = [...held]
  const manifests = held.size > 0 ? digests.filter((each) => !indexes.has(each)) : [digest]
  return { found: { image, digests, manifests } }
}

/**
 * Reads the config of each platform. A mirror often has only the platforms that were pulled, so a
 * platform is no error if it is absent wherever its index was `seen`. It is looked for in `copies` too.
 */
export async function readConfigs(
  { image, manifests }: Held,
  { seen, copies }: Record<'seen' | 'copies', readonly string[]>,
  lookup: Lookup,
): Promise<Configs> {
  if (manifests.length > MAX_PLATFORMS)
    return { platforms: [], error: `it has more than ${MAX_PLATFORMS} platforms` }
  const own = new Set([image, ...seen])
  const read = async (digest: string) => {
    let error: string | undefined
    for (const name of new Set([...own, ...copies])) {
      const answer = await lookup.read(replaceDigest(name, digest))
      if (answer.found) {
        const { config, layerCount } = answer.found
        return { platform: config && { image: name, digest, config, layerCount }, isFound: true }
      }
      if (own.has(name) && !answer.isAbsent) error ??= answer.error
    }
    return { error }
  }
  const answers = await Promise.all(manifests.map(read))
  const error = answers.find((each) => each.error)?.error
  // Without any platform nothing was compared, as if the index had been deleted too.
  const isEmpty = answers.every((each) => !each.isFound)
  return {
    platforms: answers.flatMap(({ platform }) => platform ?? []),
    error: error ?? (isEmpty ? 'the registry has none of its platforms' : undefined),
  }
}
