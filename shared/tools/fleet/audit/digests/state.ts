import pLimit from 'p-limit'
import { AdmissionError, toAdmissionError } from '../../../../errors.ts'
import { parseReference } from '../../../../image/reference.ts'
import type { ImageReference } from '../../../../image/types.ts'
import { MAX_CONCURRENT_CALLS } from '../../../../limits/registry.ts'
import { isIndexType, readDescriptors } from '../../../../registry/manifest.ts'
import { toRepository } from '../../../../registry/resolve.ts'
import {
  type Descriptor,
  formatRepository,
  type RegistrySession,
} from '../../../../registry/types.ts'

/**
 * How many tags of one repository are compared with a digest. Each costs a HEAD request in every
 * audit.
 */
export const MAX_COMPARED_TAGS = 300

/**
 * How many indexes of one repository are read. Docker Hub counts each as a pull, and allows 100 in
 * six hours.
 */
export const MAX_READ_INDEXES = 20

/** cosign and the referrers' fallback name these tags after the digest that they are about. */
const SIGNATURE_TAG = /^sha256-[0-9a-f]{64}(\.|$)/

/** How many digits of a digest go into the suggested tag. Docker shows twelve too. */
const TAG_DIGITS = 12

/** Returns the tag that the audit suggests adding to an untagged digest. */
export function toKeepTag(digest: string): string {
  return `keep-${digest.slice('sha256:'.length).slice(0, TAG_DIGITS)}`
}

/** What a registry says about a pinned digest. */
export type DigestState =
  | { status: 'tagged' | 'untagged' | 'deleted' }
  /** `exists` is true if only the search for a tag has failed. */
  | { status: 'unknown'; exists: boolean; error: AdmissionError }

/**
 * Asks the registry itself, and never a mirror, whose cache outlives a deleted manifest. A digest
 * whose own tag still points to it costs one request. Never throws.
 */
export async function readDigestState(
  image: string,
  session: RegistrySession,
): Promise<DigestState> {
  let exists = false
  try {
    const { digest = '', ...reference } = parseReference(image)
    const own = reference.tag === undefined ? undefined : await resolveTag(reference, session)
    if (own?.digest === digest) return { status: 'tagged' }
    const repository = toRepository(reference)
    const read = (origin: RegistrySession) => origin.manifest(repository, digest)
    const manifest = await (session.searchSources?.(repository, read, false) ?? read(session))
    if (manifest === undefined) return { status: 'deleted' }
    exists = true
    // The suggested tag is tried first, so that adding it ends the warning even if tags cannot be
    // listed.
    const kept = await resolveTag({ ...reference, tag: toKeepTag(digest) }, session)
    if (kept?.digest === digest) return { status: 'tagged' }
    const search = { reference, wanted: manifest.descriptor, session }
    const isTagged = (own && (await isInIndex([own], search))) || (await searchTags(search))
    return { status: isTagged ? 'tagged' : 'untagged' }
  } catch (thrown) {
    return { status: 'unknown', exists, error: toAdmissionError(thrown, `reading ${image}`) }
  }
}

interface Search {
  reference: ImageReference
  wanted: Descriptor
  session: RegistrySession
}

/** Returns undefined if the tag no longer exists. */
async function resolveTag(
  reference: ImageReference,
  session: RegistrySession,
): Promise<Descriptor | undefined> {
  try {
    return (await session.resolve(reference)).descriptor
  } catch (thrown) {
    if (thrown instanceof AdmissionError && thrown.code === 'REGISTRY_NOT_FOUND') return undefined
    throw thrown
  }
}

/** True if a tag points to the digest, or to an index that lists it. Throws if the search fails. */
async function searchTags(search: Search): Promise<boolean> {
  const { reference, wanted, session } = search
  const repository = toRepository(reference)
  const tags = (await session.tags(repository)).filter((tag) => !SIGNATURE_TAG.test(tag))
  if (tags.length > MAX_COMPARED_TAGS)
    throw refuse(search, `${tags.length} tags, and the audit compares at most ${MAX_COMPARED_TAGS}`)
  const found: Descriptor[] = []
  const errors: unknown[] = []
  const isFound = () => found.some(({ digest }) => digest === wanted.digest)
  await pLimit(MAX_CONCURRENT_CALLS).map(tags, async (tag) => {
    if (isFound() || errors.length > 0) return
    try {
      const descriptor = await resolveTag({ ...reference, tag }, session)
      if (descriptor) found.push(descriptor)
    } catch (thrown) {
      errors.push(thrown)
    }
  })
  if (isFound()) return true
  if (errors.length > 0) throw errors[0]
  return isInIndex(found, search)
}

/**
 * True if one of these tagged indexes lists the digest. The image of a single platform has no tag
 * of its own, but a registry keeps it as long as its index is tagged.
 */
async function isInIndex(tagged: readonly Descriptor[], search: Search): Promise<boolean> {
  const { reference, wanted, session } = search
  if (isIndexType(wanted.mediaType)) return false
  const indexes = new Set(
    tagged.filter(({ mediaType }) => isIndexType(mediaType)).map(({ digest }) => digest),
  )
  if (indexes.size > MAX_READ_INDEXES)
    throw refuse(search, `${indexes.size} indexes, and the audit reads at most ${MAX_READ_INDEXES}`)
  for (const digest of indexes) {
    const index = await session.manifest(toRepository(reference), digest)
    if (index && readDescriptors(index.json).some((each) => each.digest === wanted.digest))
      return true
  }
  return false
}

function refuse({ reference }: Search, what: string): AdmissionError {
  const repository = formatRepository(toRepository(reference))
  return new AdmissionError('REGISTRY_TOO_LARGE', `${repository} has ${what}`)
}
