import { AdmissionError } from '../../errors.ts'
import { fieldAt, stringAt } from '../../json/fields.ts'
import { isJsonObject, type JsonValue } from '../../json.ts'
import { notFound } from '../../registry/api.ts'
import type { LocatedImage, RegistrySession } from '../../registry/types.ts'
import type { AttestedBlob } from '../types.ts'
import { malformed, quote, readDescriptor } from '../untrusted.ts'

/** The most images of an index whose referrers are examined. Real indexes have fewer platforms. */
const MAX_PLATFORMS = 32

const IMAGE_TYPES: ReadonlySet<string> = new Set([
  'application/vnd.oci.image.manifest.v1+json',
  'application/vnd.docker.distribution.manifest.v2+json',
])

/**
 * The members of the OCI image specification. No other is accepted: runtimes read `Manifests` as
 * `manifests`, and may run a document with `layers` as an image.
 */
const MEMBERS = {
  index: ['schemaVersion', 'mediaType', 'artifactType', 'manifests', 'subject', 'annotations'],
  entry: ['mediaType', 'artifactType', 'digest', 'size', 'platform', 'annotations'],
  platform: ['architecture', 'os', 'os.version', 'os.features', 'variant', 'features'],
}

/** An image in an index. */
export interface Platform {
  /** Quoted, such as `"linux/arm64"`. */
  name: string
  digest: string
}

/**
 * The images of an index that a node may run. Undefined for an image that is no index. Throws
 * `SIGNATURE_MALFORMED` for an index that a runtime could read differently, and registry errors.
 */
export async function readPlatforms(
  { repository, descriptor }: LocatedImage,
  registry: RegistrySession,
): Promise<{ blob: AttestedBlob; platforms: Platform[] } | undefined> {
  const { digest } = descriptor
  if ('mediaType' in descriptor && IMAGE_TYPES.has(descriptor.mediaType)) return undefined
  const index = await registry.manifest(repository, digest)
  if (index === undefined) throw notFound(repository, `digest ${digest} not found`)
  const entries = fieldAt(index.json, 'manifests')
  if (!Array.isArray(entries)) return undefined
  assertMembers(index.json, MEMBERS.index)
  const platforms = entries.flatMap(readPlatform)
  if (platforms.length > MAX_PLATFORMS) {
    const message = `the index ${digest} has ${platforms.length} images, and the referrers of at most ${MAX_PLATFORMS} are checked`
    throw new AdmissionError('REGISTRY_TOO_LARGE', message)
  }
  return { blob: { digest, size: index.descriptor.size }, platforms }
}

function readPlatform(entry: JsonValue): Platform[] {
  const platform = fieldAt(entry, 'platform')
  assertMembers(entry, MEMBERS.entry)
  assertMembers(platform, MEMBERS.platform)
  const [os, architecture, variant] = ['os', 'architecture', 'variant'].map((member) =>
    stringAt(platform, member),
  )
  // BuildKit lists its own attestations like this, and no node runs them.
  if (os === 'unknown' && architecture === 'unknown') return []
  const name = quote([os, architecture, variant].filter(Boolean).join('/'))
  return [{ name, digest: readDescriptor(entry).digest }]
}

function assertMembers(value: JsonValue | undefined, known: readonly string[]): void {
  const other = Object.keys(isJsonObject(value) ? value : {}).find((key) => !known.includes(key))
  if (other === undefined) return
  throw malformed(
    `its platforms do not count, since its index has the unknown member ${quote(other)}`,
  )
}
