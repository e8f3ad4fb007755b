import { createHash, randomUUID } from 'node:crypto'
import { tryParseJson } from '#shared/json/try-parse.ts'
import type { Descriptor } from '#shared/registry/types.ts'

export interface StoredManifest {
  mediaType: string
  bytes: Buffer
  digest: string
}

/** A repository in memory: manifests, tags, blobs and uploads under way. */
export class StoredRepository {
  readonly manifests = new Map<string, StoredManifest>()
  readonly tags = new Map<string, string>()
  readonly blobs = new Map<string, Buffer>()
  readonly #uploads = new Map<string, Buffer>()

  manifest(reference: string): StoredManifest | undefined {
    return this.manifests.get(this.tags.get(reference) ?? reference)
  }

  /** Stores a manifest, and tags it if `reference` is a tag. Undefined on a digest mismatch. */
  putManifest(reference: string, mediaType: string, bytes: Buffer): StoredManifest | undefined {
    const digest = computeDigest(bytes)
    if (reference.includes(':') && reference !== digest) return undefined
    const manifest = { mediaType, bytes, digest }
    this.manifests.set(digest, manifest)
    if (reference !== digest) this.tags.set(reference, digest)
    return manifest
  }

  startUpload(): string {
    const id = randomUUID()
    this.#uploads.set(id, Buffer.alloc(0))
    return id
  }

  /** Appends a chunk and returns the upload's new length; undefined for an unknown upload. */
  append(id: string, chunk: Buffer): number | undefined {
    const before = this.#uploads.get(id)
    if (before === undefined) return undefined
    const bytes = Buffer.concat([before, chunk])
    this.#uploads.set(id, bytes)
    return bytes.length
  }

  /** Commits an upload as a blob. False if it is unknown or does not match the digest. */
  finishUpload(id: string, digest: string): boolean {
    const bytes = this.#uploads.get(id)
    if (bytes === undefined || computeDigest(bytes) !== digest) return false
    this.#uploads.delete(id)
    this.blobs.set(digest, bytes)
    return true
  }

  /** Descriptors of the manifests whose `subject` is the digest. */
  referrers(digest: string): Descriptor[] {
    return [...this.manifests.values()].flatMap((manifest) => {
      const json = getJson(manifest)
      if (json?.subject?.digest !== digest) return []
      const artifactType = json.artifactType ?? json.config?.mediaType
      const { mediaType, bytes } = manifest
      const descriptor: Descriptor = { mediaType, digest: manifest.digest, size: bytes.length }
      if (artifactType !== undefined) descriptor.artifactType = artifactType
      if (json.annotations !== undefined) descriptor.annotations = json.annotations
      return [descriptor]
    })
  }
}

export function getSubject(manifest: StoredManifest): string | undefined {
  return getJson(manifest)?.subject?.digest
}

function getJson(manifest: StoredManifest): ManifestBody | undefined {
  // Manifests are stored unvalidated, and one that is not JSON has no subject. Only fields that a
  // pusher set are read, since this server serves tests and the demo.
  return tryParseJson(manifest.bytes.toString('utf8')) as ManifestBody | undefined
}

interface ManifestBody {
  subject?: { digest?: string }
  artifactType?: string
  config?: { mediaType?: string }
  annotations?: Record<string, string>
}

function computeDigest(bytes: Buffer): string {
  return `sha256:${createHash('sha256').update(bytes).digest('hex')}`
}
