import { fieldAt } from '../../json/fields.ts'
import type { JsonValue } from '../../json.ts'
import { MAX_MANIFEST_BYTES } from '../../limits/registry.ts'
import { MAX_REFERRER_PAGES, MAX_REFERRERS } from '../../limits/signature.ts'
import { MIB } from '../../limits/units.ts'
import { notFound } from '../../registry/api.ts'
import type {
  Descriptor,
  Manifest,
  Referrers,
  RegistrySession,
  Repository,
} from '../../registry/types.ts'
import type { FoundSignatures } from '../content.ts'
import { equalsDigest, malformed, quote } from '../untrusted.ts'

/** The config type of OCI 1.1 artifacts, which some writers also give as their `artifactType`. */
export const EMPTY_TYPE = 'application/vnd.oci.empty.v1+json'

/** When a referrer was made, by its publisher's clock. */
export const CREATED_ANNOTATION = 'org.opencontainers.image.created'

/**
 * Types in a listing that say nothing. go-containerregistry, and so cosign, lists the media type of
 * a manifest's config even where the manifest has an `artifactType`.
 */
const PLACEHOLDERS: ReadonlySet<string> = new Set([
  '',
  EMPTY_TYPE,
  'application/vnd.oci.image.config.v1+json',
  'application/vnd.docker.container.image.v1+json',
  'application/vnd.unknown.config.v1+json',
  'application/vnd.unknown.artifact.v1',
  'application/octet-stream',
])

/** The type that a listing gives a referrer; undefined where only its manifest can tell. */
export function listedType({ artifactType = '' }: Descriptor): string | undefined {
  return PLACEHOLDERS.has(artifactType) ? undefined : artifactType
}

/** A manifest's `artifactType` or, from older clients, the media type of its config. */
export function statedType(manifest: JsonValue): string | undefined {
  for (const type of [
    fieldAt(manifest, 'artifactType'),
    fieldAt(manifest, 'config', 'mediaType'),
  ]) {
    if (typeof type === 'string' && type !== '' && type !== EMPTY_TYPE) return type
  }
  return undefined
}

/**
 * Checks the manifest's own `subject`, which its digest covers; a referrers list proves nothing.
 */
export function assertSubject(manifest: JsonValue, digest: string): void {
  const subject = fieldAt(manifest, 'subject', 'digest')
  if (!equalsDigest(subject, digest)) {
    throw malformed(`referrer has subject ${quote(subject)}, expected ${digest}`)
  }
}

/** What a listing lacks: the referrers past a limit, and those that may be hidden by an error. */
export function unlisted({
  descriptors,
  omitted,
  error,
}: Referrers): Pick<FoundSignatures, 'omitted' | 'error'> {
  const bound =
    descriptors.length < MAX_REFERRERS
      ? `${MAX_REFERRER_PAGES} pages of ${MAX_MANIFEST_BYTES / MIB} MiB`
      : `${MAX_REFERRERS}`
  return { omitted: omitted === 0 ? [] : [{ what: 'referrers', count: omitted, bound }], error }
}

/**
 * Lists the referrers of an image. An entry of the fallback tag outlives a deleted signature. But a
 * registry that lacks what its own API lists is inconsistent, and the signature may exist.
 */
export async function listReferrers(
  registry: RegistrySession,
  repository: Repository,
  subject: string,
): Promise<Referrers & { read(digest: string): Promise<Manifest> }> {
  const listing = await registry.referrers(repository, subject)
  const read = async (digest: string) => {
    const manifest = await registry.manifest(repository, digest)
    if (manifest !== undefined) return manifest
    if (listing.fromTag?.includes(digest))
      throw malformed('the referrer is listed but does not exist')
    throw notFound(repository, `manifest ${digest} does not exist`)
  }
  return { ...listing, read }
}
