import { isDigest } from '../../bytes.ts'
import { AdmissionError } from '../../errors.ts'
import { fieldAt } from '../../json/fields.ts'
import { decodeJson, getOwn, type JsonValue } from '../../json.ts'
import { MAX_BLOB_BYTES } from '../../limits/registry.ts'
import { getMaxValues } from '../../registry/json-object.ts'
import type { Descriptor, Manifest, RegistrySession, ResolvedImage } from '../../registry/types.ts'

/**
 * The value of Kyverno's `getImageData` and `image.GetMetadata`: the resolved reference, the image
 * index if there is one, and the image's manifest and config. Throws AdmissionError when a part
 * cannot be read. `chosen` is the digest of the platform to read.
 */
export async function readImageData(
  image: ResolvedImage,
  registry: RegistrySession,
  chosen?: string,
): Promise<{ [key: string]: JsonValue }> {
  const { reference, repository, descriptor } = image
  const root = await required(registry, image, descriptor.digest)
  const platform = chosen ?? platformDigest(root)
  const manifest = platform === undefined ? root : await required(registry, image, platform)
  const config = await registry.blob(repository, configDescriptor(manifest), MAX_BLOB_BYTES)
  const tag = reference.tag === undefined ? '' : `:${reference.tag}`
  return {
    image: reference.text,
    resolvedImage: `${reference.registry}/${reference.repository}${tag}@${descriptor.digest}`,
    registry: reference.registry,
    repository: reference.repository,
    identifier: reference.digest ?? reference.tag ?? '',
    tag: reference.tag ?? '',
    digest: descriptor.digest,
    imageIndex: platform === undefined ? null : root.json,
    manifest: manifest.json,
    config: decodeJson(config, { maxValues: getMaxValues(config) }),
  }
}

async function required(
  registry: RegistrySession,
  image: ResolvedImage,
  digest: string,
): Promise<Manifest> {
  const manifest = await registry.manifest(image.repository, digest)
  if (manifest !== undefined) return manifest
  throw new AdmissionError(
    'REGISTRY_NOT_FOUND',
    `${image.reference.text}: manifest ${digest} does not exist`,
  )
}

/** The manifest to use from an index: its only image, or else linux/amd64, as in Kyverno. */
function platformDigest(manifest: Manifest): string | undefined {
  const entries = getOwn(manifest.json, 'manifests')
  if (!Array.isArray(entries)) return undefined
  // Build tools list their attestations in the index as images of platform `unknown`.
  const images = entries.filter((entry) => platformOf(entry, 'os') !== 'unknown')
  const chosen =
    images.length === 1
      ? images[0]
      : images.find(
          (entry) =>
            platformOf(entry, 'os') === 'linux' && platformOf(entry, 'architecture') === 'amd64',
        )
  const digest = fieldAt(chosen, 'digest')
  // Anything else would be fetched as a tag, whose content the index's digest does not fix.
  if (typeof digest === 'string' && isDigest(digest)) return digest
  const { digest: index } = manifest.descriptor
  throw invalid(`image index ${index} has no manifest for linux/amd64`)
}

function platformOf(entry: JsonValue, name: string): JsonValue | undefined {
  return fieldAt(entry, 'platform', name)
}

function configDescriptor(manifest: Manifest): Descriptor {
  const config = getOwn(manifest.json, 'config')
  const [digest, mediaType, size] = ['digest', 'mediaType', 'size'].map((name) =>
    fieldAt(config, name),
  )
  if (typeof digest === 'string' && typeof mediaType === 'string' && typeof size === 'number') {
    return { digest, mediaType, size }
  }
  throw invalid(`manifest ${manifest.descriptor.digest} has no config descriptor`)
}

function invalid(message: string): AdmissionError {
  return new AdmissionError('REGISTRY_RESPONSE_INVALID', message)
}
