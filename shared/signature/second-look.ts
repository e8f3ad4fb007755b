import { type AdmissionError, toAdmissionError } from '../errors.ts'
import { startEarly } from '../lazy.ts'
import { UnconfirmedManifest } from '../registry/intact.ts'
import { addTagged, fallbackTag } from '../registry/referrers.ts'
import {
  formatRepository,
  type LocatedImage,
  type Referrers,
  type RegistrySession,
  type Repository,
} from '../registry/types.ts'
import { getStore, type ImageSubject, toSubject } from './content.ts'
import { sourceSession, withSource } from './layouts/source.ts'
import type { Attestor, VerificationContext } from './types.ts'
import { isContentError, isUnverifiable } from './untrusted.ts'

/** One search for an attestor's signatures or attestations. */
export interface Search<Verdict> {
  image: LocatedImage
  attestor: Attestor
  /** Names the tags that the search reads beside the image's referrers. */
  listTags?(subject: ImageSubject): readonly string[]
  /** Set if it also looks for the signatures of referrers, which may be anywhere. */
  isNested?: boolean
  /** Never rejects. */
  run(registry: RegistrySession): Promise<Verdict>
}

/**
 * Runs a search, and searches again before it rejects an image, because a block list admits an
 * image whose signatures are rejected. The first search saves round trips in two ways that can miss
 * a signature. It runs in parallel with the request for the image's manifest, although some
 * registries fetch a repository only when its image is pulled. And it trusts the referrers API,
 * which a pull-through cache may answer from its own records.
 *
 * Throws if the image's manifest cannot be read.
 */
export async function searchWithSecondLook<
  Verdict extends { status: string; error?: AdmissionError },
>(search: Search<Verdict>, { registry, beforeSecondLook }: VerificationContext): Promise<Verdict> {
  const first = await search.run(registry)
  await search.image.resolving
  // A valid signature also wins over one that cannot be verified.
  if (first.status !== 'rejected' && !(first.error && isUnverifiable(first.error))) return first
  await beforeSecondLook?.()
  const complete = lookEverywhere(registry, search.image.repository)
  // The search is repeated only if there may be more signatures to check. If `findsMore` fails, the
  // repeated search reports the error.
  const hasMore = search.isNested || (await findsMore(search, registry, complete).catch(() => true))
  return hasMore ? search.run(complete) : first
}

async function findsMore(
  { image, attestor, listTags }: Search<unknown>,
  registry: RegistrySession,
  complete: RegistrySession,
): Promise<boolean> {
  const subject = withSource(toSubject(image), attestor)
  const [store, { digest }] = [getStore(subject), subject]
  const [before, after] = [sourceSession(registry, attestor), sourceSession(complete, attestor)]
  const hasTagChanged = async (tag: string) => {
    const [was, is] = await Promise.all([before.manifest(store, tag), after.manifest(store, tag)])
    return was?.descriptor.digest !== is?.descriptor.digest
  }
  const hasNewReferrers = async () => {
    const was = await before.referrers(store, digest)
    if (was.fromTag === undefined) void startEarly(after.manifest(store, fallbackTag(digest)))
    const { descriptors, omitted, error } = await after.referrers(store, digest)
    const known = new Set(was.descriptors.map((each) => each.digest))
    return error !== undefined || omitted > 0 || descriptors.some((each) => !known.has(each.digest))
  }
  const tags = listTags?.(subject) ?? []
  const found = await Promise.all([...tags.map(hasTagChanged), hasNewReferrers()])
  return found.includes(true)
}

/**
 * Wraps a session for a search that must miss nothing. Call it after the image's manifest has been
 * read from `own`. The session reuses no answer of that repository from before the manifest, and
 * adds the fallback tag's entries to the referrers.
 */
export function lookEverywhere(session: RegistrySession, own: Repository): RegistrySession {
  const isOwn = (repository: Repository) => formatRepository(repository) === formatRepository(own)
  const manifest: RegistrySession['manifest'] = (repository, reference) =>
    session.manifest(repository, reference, isOwn(repository))
  return {
    manifest,
    async referrers(repository, digest) {
      const listed = await session.referrers(repository, digest, isOwn(repository))
      if (listed.fromTag !== undefined) return listed
      return manifest(repository, fallbackTag(digest)).then(
        (tagged) => addTagged(listed, tagged?.json),
        (thrown: unknown) => addUnreadTag(listed, thrown),
      )
    },
    withCredentials: (names) => lookEverywhere(session.withCredentials(names), own),
    resolve: (...call) => session.resolve(...call),
    blob: (...call) => session.blob(...call),
    attestation: (...call) => session.attestation(...call),
    blobStart: (...call) => session.blobStart(...call),
    tags: (repository) => session.tags(repository),
    maxAttestationBytes: session.maxAttestationBytes,
    context: session.context,
    get calls() {
      return session.calls
    },
  }
}

/** What the API has listed still counts, whatever is wrong with the fallback tag. */
function addUnreadTag(listed: Referrers, thrown: unknown): Referrers {
  const error = toAdmissionError(thrown, 'reading the fallback tag')
  if (isContentError(error)) return listed
  const index = error instanceof UnconfirmedManifest ? error.manifest.json : undefined
  return { ...addTagged(listed, index), error }
}
