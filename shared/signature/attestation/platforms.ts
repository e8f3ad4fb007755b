import { AdmissionError, toAdmissionError } from '../../errors.ts'
import { replaceDigest } from '../../image/pin.ts'
import { parseReference } from '../../image/reference.ts'
import { fieldAt, stringAt } from '../../json/fields.ts'
import { isJsonObject, type JsonValue } from '../../json.ts'
import { notFound } from '../../registry/api.ts'
import { isIndexType } from '../../registry/manifest.ts'
import type {
  LocatedImage,
  Manifest,
  RegistrySession,
  ResolvedImage,
} from '../../registry/types.ts'
import type { AttestationVerification, AttestedBlob, Verification } from '../types.ts'
import { malformed, quote, readDescriptor } from '../untrusted.ts'

/** The most images of an index that are verified in its place. Real indexes have fewer platforms. */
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

/** The same with the platform as the index spells it. A part that it leaves out is empty. */
export interface IndexEntry extends Platform {
  os: string
  architecture: string
  variant: string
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
  const platforms = readEntries(index)?.map(({ name, digest }) => ({ name, digest }))
  return platforms && { blob: { digest, size: index.descriptor.size }, platforms }
}

/** The same for a manifest that has been read. */
export function readEntries(index: Manifest): IndexEntry[] | undefined {
  const { digest } = index.descriptor
  const entries = fieldAt(index.json, 'manifests')
  if (!Array.isArray(entries)) return undefined
  assertMembers(index.json, MEMBERS.index)
  const platforms = entries.flatMap(readPlatform)
  if (platforms.length > MAX_PLATFORMS) {
    const message = `the index ${digest} has ${platforms.length} images, and at most ${MAX_PLATFORMS} are checked`
    throw new AdmissionError('REGISTRY_TOO_LARGE', message)
  }
  return platforms
}

/** Images for several versions of Windows have the same name, so the later ones get a number. */
export function numberPlatforms<T extends Platform>(platforms: readonly T[]): T[] {
  return platforms.map((platform, at) => {
    const before = platforms.slice(0, at).filter(({ name }) => name === platform.name).length
    return before === 0 ? platform : { ...platform, name: `${platform.name} no. ${before + 1}` }
  })
}

/**
 * Resolves the images that are verified in place of an index, and gives each a name of its own.
 * Empty for an image that is no index. Throws as `readPlatforms` does, and `SIGNATURE_MALFORMED`
 * also for an index that has no such image, or lists something else.
 */
export async function resolvePlatforms(
  index: ResolvedImage,
  registry: RegistrySession,
): Promise<(Platform & { image: ResolvedImage })[]> {
  const { platforms } = (await readPlatforms(index, registry)) ?? {}
  if (platforms === undefined && !isIndexType(index.descriptor.mediaType)) return []
  if (!platforms?.length) throw malformed('its index lists no platform that a node can run')
  return Promise.all(
    numberPlatforms(platforms).map(async ({ name, digest }) => {
      const reference = parseReference(replaceDigest(index.reference.text, digest))
      const image = await registry.resolve(reference).catch((thrown: unknown) => {
        throw toAdmissionError(thrown, 'resolving').append([`that is about its platform ${name}`])
      })
      // Nobody has signed the index, so the type that it gives for an entry proves nothing.
      if (!IMAGE_TYPES.has(image.descriptor.mediaType))
        throw malformed(`its index lists another index or an artifact as platform ${name}`)
      return { name, digest, image }
    }),
  )
}

/** A malformed index is rejected, while one that could not be read leaves the verdict open. */
export function keepMalformed(thrown: unknown): AdmissionError {
  if (thrown instanceof AdmissionError && thrown.code === 'SIGNATURE_MALFORMED') return thrown
  throw thrown
}

/** Says in each text of a verdict which platform it is about. */
export function nameVerdict<T extends Verification | AttestationVerification>(
  verdict: T,
  platform: string,
): T {
  const place = (location: string) => `${location} for ${platform}`
  const candidates = verdict.candidates.map((each) => ({ ...each, location: place(each.location) }))
  if ('location' in verdict) return { ...verdict, candidates, location: place(verdict.location) }
  if (verdict.status !== 'rejected') return { ...verdict, candidates }
  const { reason, summary = reason } = verdict
  const name = (text: string) => `for its platform ${platform}: ${text}`
  return { ...verdict, candidates, reason: name(reason), summary: name(summary) }
}

function readPlatform(entry: JsonValue): IndexEntry[] {
  const platform = fieldAt(entry, 'platform')
  assertMembers(entry, MEMBERS.entry)
  assertMembers(platform, MEMBERS.platform)
  const [os = '', architecture = '', variant = ''] = ['os', 'architecture', 'variant'].map(
    (member) => stringAt(platform, member),
  )
  // BuildKit lists its own attestations like this, and no node runs them.
  if (os === 'unknown' && architecture === 'unknown') return []
  const name = quote([os, architecture, variant].filter(Boolean).join('/'))
  return [{ name, digest: readDescriptor(entry).digest, os, architecture, variant }]
}

function assertMembers(value: JsonValue | undefined, known: readonly string[]): void {
  const other = Object.keys(isJsonObject(value) ? value : {}).find((key) => !known.includes(key))
  if (other === undefined) return
  throw malformed(
    `its platforms do not count, since its index has the unknown member ${quote(other)}`,
  )
}
