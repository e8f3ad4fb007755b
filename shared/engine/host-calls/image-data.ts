import { isDigest } from '../../bytes.ts'
import type { NodePlatform } from '../../cel/types.ts'
import { AdmissionError } from '../../errors.ts'
import { fieldAt } from '../../json/fields.ts'
import { decodeJson, getOwn, type JsonValue } from '../../json.ts'
import { MAX_BLOB_BYTES } from '../../limits/registry.ts'
import type { PlatformData } from '../../policy/each-config.ts'
import { getMaxValues } from '../../registry/json-object.ts'
import type { Descriptor, Manifest, RegistrySession, ResolvedImage } from '../../registry/types.ts'
import {
  type IndexEntry,
  keepMalformed,
  numberPlatforms,
  readEntries,
} from '../../signature/attestation/platforms.ts'
import { selectRunnable } from './runnable.ts'

type ImageData = { [key: string]: JsonValue }

/** Runtimes start only a manifest with such a config. */
const IMAGE_CONFIGS: readonly string[] = [
  'application/vnd.oci.image.config.v1+json',
  'application/vnd.docker.container.image.v1+json',
]

/**
 * The value of Kyverno's `getImageData` and `image.GetMetadata`: the resolved reference, the image
 * index if there is one, and the image's manifest and config. Throws AdmissionError when a part
 * cannot be read. `chosen` is the digest of the platform to read.
 */
export async function readImageData(
  image: ResolvedImage,
  registry: RegistrySession,
  chosen?: string,
): Promise<ImageData> {
  const root = await required(registry, image, image.descriptor.digest)
  const platform = chosen ?? platformDigest(root)
  const manifest = platform === undefined ? root : await required(registry, image, platform)
  return describe(image, registry, root, manifest)
}

/**
 * The same for each image of an index that such a node may run, or for the image itself if it is no
 * index. A mirror often has only some platforms, and no node can pull the others.
 */
export async function readRunnableData(
  image: ResolvedImage,
  registry: RegistrySession,
  node: NodePlatform,
): Promise<ImageData | PlatformData[]> {
  const root = await required(registry, image, image.descriptor.digest)
  const entries = listEntries(root)
  if (entries === undefined) return describe(image, registry, root, root)
  const read = async ({ name, digest, os }: IndexEntry) => {
    const manifest = await registry.manifest(image.repository, digest)
    if (manifest === undefined) return []
    // An attestation may also be listed without a platform.
    if (os === '' && !IMAGE_CONFIGS.includes(configDescriptor(manifest).mediaType)) return []
    return [{ name, data: await describe(image, registry, root, manifest) }]
  }
  const runnable = numberPlatforms(selectRunnable(entries, node))
  const found = (await Promise.all(runnable.map(read))).flat()
  if (found.length > 0) return found
  const message = `${image.reference.text}: the registry has no image of index ${root.descriptor.digest} that the Pod could run`
  throw new AdmissionError('REGISTRY_NOT_FOUND', message)
}

function listEntries(root: Manifest): IndexEntry[] | undefined {
  try {
    return readEntries(root)
  } catch (thrown) {
    throw invalid(`image index ${root.descriptor.digest}: ${keepMalformed(thrown).message}`)
  }
}

async function describe(
  { reference, repository, descriptor }: ResolvedImage,
  registry: RegistrySession,
  root: Manifest,
  manifest: Manifest,
): Promise<ImageData> {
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
    imageIndex: manifest === root ? null : root.json,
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
