import type { JsonValue } from '../../json.ts'
import { dig, equalsDigest, malformed, quote } from '../untrusted.ts'

/** The placeholder that some registries put in `artifactType` when the publisher gave none. */
export const EMPTY_TYPE = 'application/vnd.oci.empty.v1+json'

/**
 * Checks the manifest's own `subject`, which its digest covers; a referrers list proves nothing.
 */
export function assertSubject(manifest: JsonValue, digest: string): void {
  const subject = dig(manifest, 'subject', 'digest')
  if (!equalsDigest(subject, digest)) {
    throw malformed(`referrer is about ${quote(subject)}, expected ${digest}`)
  }
}

/** A manifest's `artifactType` or, from older clients, the media type of its config. */
export function statedType(manifest: JsonValue): JsonValue | undefined {
  return dig(manifest, 'artifactType') ?? dig(manifest, 'config', 'mediaType')
}
