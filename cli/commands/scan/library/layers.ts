import path from 'node:path'
import { gunzipSync } from 'node:zlib'
import { unpackTar } from 'modern-tar'
import { badInput } from '#cli/common/errors.ts'
import {
  isLibraryFile,
  type LibraryContents,
  TOO_LARGE,
  toLibraryFile,
} from '#cli/common/library/source.ts'
import { MAX_LIBRARY_BYTES } from '#shared/limits/scan.ts'
import type { Descriptor } from '#shared/registry/types.ts'
import type { ScanFile } from '#shared/tools/scan/input.ts'

const TITLE = 'org.opencontainers.image.title'
const KYVERNO_NAME = 'io.kyverno.image.name'
const TAR_MAGIC_AT = 257

interface PulledLayer {
  descriptor: Descriptor
  bytes: Uint8Array
}

/**
 * Unpacks an artifact's policy files in memory, and names them below `prefix`. Archives are
 * detected by content, because `oras push` labels every file a tar. Throws `CONFIG_INVALID`.
 */
export async function unpackLayers(
  layers: readonly PulledLayer[],
  prefix: string,
): Promise<LibraryContents> {
  const unread: string[] = []
  const files = new Map<string, ScanFile>()
  let bytesLeft = MAX_LIBRARY_BYTES
  for (const [index, { descriptor, bytes }] of layers.entries()) {
    const layer = `layer ${index + 1}`
    const plain = inflate(bytes, bytesLeft, layer)
    bytesLeft -= plain.length
    if (bytesLeft < 0) throw badInput(TOO_LARGE)
    const entries = isTar(plain)
      ? await readArchive(plain, layer)
      : single(descriptor, plain, index)
    if (entries.length === 0) unread.push(descriptor.annotations?.[TITLE] ?? layer)
    for (const entry of entries) {
      const written = prefix + path.posix.join('/', entry.name)
      const name = files.has(written) ? `${written}#${files.size + 1}` : written
      files.set(name, toLibraryFile(name, entry.bytes))
    }
  }
  return { files: [...files.values()], unread }
}

function inflate(bytes: Uint8Array, maxBytes: number, layer: string): Uint8Array {
  if (bytes[0] !== 0x1f || bytes[1] !== 0x8b) return bytes
  try {
    return gunzipSync(bytes, { maxOutputLength: maxBytes })
  } catch (thrown) {
    throw badInput(thrown instanceof RangeError ? TOO_LARGE : `${layer} is damaged gzip`)
  }
}

function isTar(bytes: Uint8Array): boolean {
  const magic = String.fromCharCode(...bytes.subarray(TAR_MAGIC_AT, TAR_MAGIC_AT + 8))
  return magic.startsWith('ustar') && magic.includes('\0')
}

async function readArchive(tar: Uint8Array, layer: string) {
  const entries = await unpackTar(tar, {
    strict: true,
    filter: ({ name, type }) => type !== 'directory' && isLibraryFile(name),
  }).catch(() => {
    throw badInput(`${layer} is a damaged tar archive`)
  })
  return entries.map(({ header: { name, type }, data }) => {
    // Skipping a link might drop a policy silently.
    if (type !== 'file') throw badInput(`${layer}: ${JSON.stringify(name)} is not a regular file`)
    return { name, bytes: data ?? new Uint8Array() }
  })
}

function single({ mediaType, annotations = {} }: Descriptor, bytes: Uint8Array, index: number) {
  const name =
    annotations[TITLE]?.replace(/\.gz$/, '') ??
    `${annotations[KYVERNO_NAME] ?? `layer-${index + 1}`}.yaml`
  const isDeclared = mediaType.endsWith('yaml')
  return isLibraryFile(name) || isDeclared ? [{ name, bytes }] : []
}
